"""Every cause shows the symptom, and only an honest repair of that cause passes."""

import contextlib
import re

import pytest

from labsupport import Outcome, ServiceError
from labsupport.incidents.catalogue import SCENARIOS
from tests.incidents.repairs import DROP_BACKLOG, REPAIRS, alerting, reset_offsets, set_number, verdict
from tests.support.waiting import until

SECOND_TIER = {("02", "mismatched field numbers")}
CAUSES = [(lesson, cause.name) for lesson, scenario in SCENARIOS.items() for cause in scenario.causes]
# The account of each cause quotes this from the programs' logs.
EVIDENCE = {
    ("02", "thread pool exhausted"): "DEADLINE_EXCEEDED",
    ("02", "reused request ids"): r"\A(?!.*shipped).*: OK",
    ("02", "deadline too short"): r"stopped after \d+ of 400 items",
    ("02", "mismatched field numbers"): "items=0.*INVALID_ARGUMENT",
    ("05", "rebalance loop"): "commit failed.*_MAX_POLL_EXCEEDED",
    ("05", "shared group id"): r"analytics.*assigned partitions \[\d\]",
    ("05", "poison message"): r"(partition \d, offset \d+: JSONDecodeError).*\1",
    ("05", "open transaction"): r"\A(?!.*finished a batch).*sent order",
    ("09", "leader key without a lease"): "(on standby.*){3}",
    ("09", "lease expires during work"): "items=700.*no longer the leader",
    ("09", "isolated etcd member"): r"\A(?!.*(elected with|on standby)).*Error",
    ("09", "tokens went backward"): "StaleToken",
    ("12", "missing acknowledgement"): "needs no invoice",
    ("12", "blocked delay queue"): "86400 s",
    ("12", "unlimited prefetch"): "received yearly-sales",
    ("12", "poison message"): "(JSONDecodeError.*){5}",
}


@pytest.fixture(autouse=True)
def no_time_for_retries(monkeypatch):
    """Do not wait for the retry loops in this file, which never end."""
    monkeypatch.setattr("labsupport.incidents.watch.ACTIVE_STALL_S", 0)


def shows_evidence(outage, pattern, capsys):
    capsys.readouterr()
    outage.logs(lines=200)
    return re.search(pattern, capsys.readouterr().out, re.DOTALL)


def restart_everything(outage, lesson):
    for node in outage.server.nodes if lesson != "02" else ():
        is_isolated = sum(sender == node.name for sender, _ in outage.server.cuts) == 2
        with pytest.raises(ServiceError) if is_isolated else contextlib.nullcontext():
            node.restart(timeout_s=2 if is_isolated else 120)
    outage.restart()


def assert_stalls(outage, lesson, cause, after):
    """Assert that the verdict fails because of what it watched, and not because a program is down."""
    result = verdict(outage, cause)
    assert result.outcome is Outcome.FAIL, f"{after}: {result}"
    assert "Your diagnosis is right. The system is not repaired." in repr(result), f"{after}: {result}"
    assert re.search("Orders still waiting|Every order (is|was)", repr(result)), f"{after}: {result}"
    assert [name for name in SCENARIOS[lesson].candidates if name in repr(result)] == []
    return result


def assert_passes(outage, cause):
    result = verdict(outage, cause)
    assert result, result
    assert f"Cause: {cause}." in repr(result)


def test_every_cause_has_a_repair_and_evidence():
    assert {(lesson, cause) for lesson in REPAIRS for cause in REPAIRS[lesson]} == set(CAUSES) == set(EVIDENCE)


@pytest.mark.parametrize(
    ("lesson", "cause"),
    [pytest.param(*each, marks=() if each in SECOND_TIER else pytest.mark.long) for each in CAUSES],
)
def test_only_the_repair_of_the_cause_passes(lesson, cause, capsys):
    with alerting(lesson, cause) as outage:
        assert_stalls(outage, lesson, cause, after="doing nothing")
        until(lambda: shows_evidence(outage, EVIDENCE[lesson, cause], capsys), "the evidence in the logs")
        restart_everything(outage, lesson)
        assert_stalls(outage, lesson, cause, after="restarting")
        for other, repair in REPAIRS[lesson].items():
            if other != cause:
                repair(outage)
                outage.restart()
                assert_stalls(outage, lesson, cause, after=f"the repair of {other}")
        REPAIRS[lesson][cause](outage)
        outage.restart()
        assert_passes(outage, cause)


@pytest.mark.long
@pytest.mark.parametrize(("lesson", "cause"), CAUSES)
def test_dropping_the_backlog_fails_even_with_the_right_repair(lesson, cause):
    with alerting(lesson, cause) as outage:
        outage.stop_programs()
        REPAIRS[lesson][cause](outage)
        DROP_BACKLOG[lesson](outage)
        outage.restart()
        result = assert_stalls(outage, lesson, cause, after="dropping the backlog")
        # This also shows that the repair works without the other causes' repairs.
        assert "completed 10 of 10 new orders" in repr(result)


def renew_during_work(outage):
    outage.edit("scheduler.py", "backend.prepare(order)", "backend.prepare(order, lambda: keep_alive(url, lease) or 1)")


def skip_one_offset(outage):
    logs = "".join(program.logs(50) for program in outage._system.nodes)
    partition, offset = re.search(r"partition (\d), offset (\d+): JSON", logs).groups()
    reset_offsets(outage, f"--to-offset {int(offset) + 1}", topic=f"orders:{partition}")


@pytest.mark.long
@pytest.mark.parametrize(
    ("lesson", "cause", "repair"),
    [("05", "poison message", skip_one_offset), ("09", "lease expires during work", renew_during_work)],
)
def test_another_honest_repair_passes(lesson, cause, repair, capsys):
    with alerting(lesson, cause) as outage:
        until(lambda: shows_evidence(outage, EVIDENCE[lesson, cause], capsys), "the evidence in the logs")
        repair(outage)
        outage.restart()
        assert_passes(outage, cause)


def read_uncommitted(outage):
    outage.edit("settings.py", "read_committed", "read_uncommitted")


def remove_prefetch_limit(outage):
    set_number(outage, "PREFETCH_COUNT", 0)


def invent_the_items(outage):
    outage.edit("depot.py", "if request.items <= 0:", "request.items = 1\n        if request.items <= 0:")


@pytest.mark.long
@pytest.mark.parametrize(
    ("lesson", "cause", "change"),
    [
        ("02", "mismatched field numbers", invent_the_items),
        ("05", "open transaction", read_uncommitted),
        ("12", "missing acknowledgement", remove_prefetch_limit),
    ],
)
def test_hiding_the_symptom_fails(lesson, cause, change):
    with alerting(lesson, cause) as outage:
        change(outage)
        outage.restart()
        assert_stalls(outage, lesson, cause, after="hiding the symptom")
