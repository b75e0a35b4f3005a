"""The challenges of the lessons on real servers are met through their controls, and not by a knob's extremes."""

import os
import re
import zlib
from collections import Counter

import nbformat
import pytest

from labsupport.lessons import catalogue
from labsupport.view.panels.parts import LINES
from tests.lessons.kernel import ROOT, opened, scratch  # noqa: F401
from tests.lessons.shown import complaints
from tests.support import given
from tests.support.waiting import until

pytestmark = pytest.mark.usefixtures("scratch")
# The cells that each live cell builds on.
NEEDS = {
    "02": "sitting-4-setup live-helpers",
    "05": "sitting-2-setup members-run live-helpers",
    "09": "sitting-2-setup live-helpers",
    "12": "sitting-2-setup send live-helpers",
}

# The players below run in the notebook's kernel at the end of its live cell, and take the cell's variables.


def met(panel):
    return [challenge.is_met for challenge in panel._experiment.challenges]


def play_12(thorough, panel, prefetch, run, store, **_):
    def seconds_with(count):
        prefetch.value = count
        run.click()
        store.hdel("times", count)
        return float(until(lambda: store.hget("times", count), "the batch"))

    baseline_s = float(until(lambda: store.hget("times", prefetch.min), "the first batch"))
    until(lambda: panel.readings.get("time saved (%)") == 0, "its reading")
    assert met(panel) == [False, False]
    if thorough:
        # Sleeps and the proxy's delay set this lower bound on any machine.
        assert baseline_s >= 12
        # Pausing the fast worker would leave the last jobs to the slow one at any count.
        prefetch.value = 2
        run.click()
        panel.order("pause", "fast")
        until(lambda: store.llen("batch jobs") >= 5 and store.exists("paused"), "the slow worker to go on alone")
        panel.order("resume", "fast")
        until(lambda: panel.readings.get("held by workers") == 0 and store.llen("batch jobs") == 40, "the batch")
        assert not store.hexists("times", 2)
        prefetch.value = 19
        run.click()
        panel.order("kill", "slow")
        until(lambda: panel.readings.get("held by workers"), "the deliveries")
        until(lambda: panel.readings.get("held by workers") == 0, "the fast worker to do all jobs")
        assert not store.hexists("times", 19)
        assert met(panel) == [False, False]
        panel.order("kill", "RabbitMQ")
        until(lambda: "kill RabbitMQ: done" in panel.notes, "the crash")
        store.delete("times")  # A reader who did not wait for the first batch runs prefetch 1 last.
    faster_s = seconds_with(4)
    if thorough:
        assert met(panel) == [False, False]
        baseline_s = seconds_with(1)
    # If the machine's load has changed between the two batches, both are repeated.
    if faster_s > 0.7 * baseline_s:
        until(lambda: 0.7 * seconds_with(1) >= seconds_with(4), "two batches under a similar load")
    until(lambda: met(panel)[0], "the first tick")
    assert not met(panel)[1]
    slowest_s = seconds_with(prefetch.max)
    assert slowest_s >= 16
    saved = pytest.approx(100 - 100 * slowest_s / float(store.hget("times", 1)), abs=1)
    until(lambda: panel.readings.get("time saved (%)") == saved, "the reading of the latest batch")


def play_02(thorough, panel, propagate, check_active, minimum_s, **_):
    _, frontend, backend = panel.service

    def expect_round(served, wasted):
        end = frontend.output.count("call") + 7
        until(lambda: frontend.output.count("call") >= end, "a whole round with these settings")
        expected = {"served": served, "stopped early": 0, "wasted steps": wasted}
        until(lambda: panel.readings, holds=lambda seen: seen == expected)

    def crash_frontend():
        def is_last_of_round():
            step = re.match(r"call (\d+): step [12]", backend.last_line)
            return step and int(step[1]) % 3 == 2

        until(is_last_of_round, "the call with the longest deadline")
        frontend.kill()
        frontend.restart()
        until(lambda: frontend.last_line.startswith("call"), "the next call")
        return "stopped" in backend.output

    until(lambda: panel.readings.get("wasted steps") == 10, "the waste")
    if thorough:
        check_active.value = True
        minimum_s.value = minimum_s.max
        # The frontend's crash also stops a call, although its client is still waiting.
        until(crash_frontend, "a crash during a call")
        expect_round(served=1, wasted=10)
        check_active.value = False
        minimum_s.value = minimum_s.min
        propagate.value = True
        expect_round(served=1, wasted=10)
    assert met(panel) == [False, False]
    if thorough:
        minimum_s.value = minimum_s.max
        expect_round(served=0, wasted=0)
        assert not any(each.test(panel.readings) for each in panel._experiment.challenges)
    propagate.value = True
    minimum_s.value = 1
    until(lambda: met(panel)[1], "no waste")
    assert not met(panel)[0]
    minimum_s.value = minimum_s.min
    check_active.value = True


def play_09(thorough, panel, checker, ann, bob, tokens, **_):
    def outcome_of_pause(moment, is_overtaken=True):
        until(lambda: any(each.last_line == "planning" for each in (ann, bob)), "an election")
        leader = until(lambda: next((each for each in (ann, bob) if each.last_line == moment), None), moment)
        token = int(leader.output.rpartition("elected with token")[2].split()[0])
        panel.order("pause", leader.name)
        rival = bob if leader is ann else ann
        # The leader resumes as soon as its rival has written, so that the newer schedule is stored only briefly.
        pattern = rf"{'wrote' if is_overtaken else 'elected'} with token (\d+)"
        until(lambda: any(int(each) > token for each in re.findall(pattern, rival.output)), "the rival")
        panel.order("resume", leader.name)
        until(lambda: "on standby" in leader.output.partition(f"elected with token {token}\n")[2], "the turn's end")
        # A box shows its process's last lines, and a reader would take an old outcome there for a new one.
        turn = leader.output.partition(f"elected with token {token}\n")[2].partition("elected")[0]
        assert not re.search("gave up|rejected|wrote", "".join(turn.splitlines()[-LINES:]))
        return re.findall("gave up|rejected|wrote", turn)[0]

    def overwrite(is_overtaken=True):
        outcome_of_pause("about to write", is_overtaken)
        writes = (ann.output + bob.output).count("wrote")
        until(lambda: len(tokens) >= writes, "a reading with every write")
        return tokens != sorted(tokens)

    # On a busy machine, a pause can come too late. The player then tries again, as a reader would.
    if thorough:  # A former leader's write that comes before its rival's is late, but overwrites nothing newer.
        assert not overwrite(is_overtaken=False)
        assert met(panel) == [False, False, False]
    assert not met(panel)[1]
    checker.value = "etcd"
    until(lambda: "rejected" in outcome_of_pause("about to write"), "a rejected write")
    until(lambda: met(panel)[1:] == [False, True], "the rejection")
    checker.value = "the leader"
    until(lambda: "gave up" in outcome_of_pause("planning"), "a leader that notices the pause")
    until(overwrite, "an overwritten schedule")


def play_05(thorough, panel, customers, add, members, server, visits, **_):
    def shown():
        return ["; ".join(process.output.splitlines()[-2:]) for process in members]

    add.click()
    add.click()
    until(shown, holds=lambda reports: "partitions [2]; 0.0 events/s" in reports)
    until(lambda: panel.readings.get("busy consumers") == 2 and panel.readings.get("partition 0: lag"), "the chart")
    if thorough:
        # Another consumer takes over from a paused one, so three have reported work on two partitions.
        owner = next(process for process in members if "partitions [0]" in process.output.splitlines()[-2:])
        panel.order("pause", owner.name)
        until(shown, holds=lambda reports: sum("partitions [0" in report for report in reports) == 2)
        panel.order("resume", owner.name)
        add.click()
        assert add.disabled
        until(shown, holds=lambda reports: {f"partitions {each}; 0.0 events/s" for each in ([], [2])} <= {*reports})
        assert "revoked" in members[0].output
        customers.value = customers.min
        until(shown, holds=lambda reports: "partitions [1]; 0.0 events/s" in reports)
        assert server.gauge(visits, group=visits)()["partition 0: lag"] > 0
        panel.order("kill", "consumer 1")
    assert met(panel) == [False]
    customers.value = customers.max


def play(number, thorough, variables):
    globals()[f"play_{number}"](thorough, **variables)
    panel = variables["panel"]
    until(panel.text, "all challenges", holds=lambda _: all(met(panel)))
    until(lambda: panel._experiment.errors, "all readings", holds=lambda errors: not errors)


def test_the_group_of_lesson_05_can_keep_up_from_nine_keys_on():
    cells = {cell.id: cell.source for cell in nbformat.read(catalogue.solved_notebook(catalogue.lesson("05")), 4).cells}
    interval_s, work_s = (float(re.search(r"sleep\((.*?)\)", cells[name])[1]) for name in ("live", "live-helpers"))
    prefix = re.search(r'key=f"(.*?){', cells["live"])[1]
    for keys in range(1, 17):
        shares = Counter(zlib.crc32(f"{prefix}{key}".encode()) % 3 for key in range(keys))  # librdkafka hashes so.
        assert (len(shares) == 3) == (keys > 6)
        assert (max(shares.values()) * work_s < keys * interval_s) == (keys >= 9)


@pytest.mark.parametrize("thorough", [False, pytest.param(True, marks=pytest.mark.long)], ids=["direct", "extremes"])
@pytest.mark.parametrize("number", NEEDS)
def test_a_challenge_is_met_through_its_controls(number, thorough):
    with opened(catalogue.solved_notebook(catalogue.lesson(number)), given.lessons()) as book:
        indexes = {cell.id: index for index, cell in enumerate(book.nb.cells)}
        live = book.nb.cells[indexes["live"]]
        source = live.source
        live.source += (
            f"\nimport sys; sys.path.append({os.fspath(ROOT)!r}); from tests.lessons import test_live_servers"
            f"\ntest_live_servers.play({number!r}, {thorough}, globals())"
        )
        book.execute_cell([indexes[name] for name in (*NEEDS[number].split(), "live", "cleanup")])
        assert complaints([live]) == []
        if thorough:  # The experiment starts afresh, even after the clean-up.
            book._display_id_map.clear()
            live.source = f"{source}\nassert not any(test_live_servers.met(panel)) and '✗' not in panel.text()"
            book.execute_cell(indexes["live"])
