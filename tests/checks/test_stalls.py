"""A stalled process or a late message never makes a right answer fail, or changes a wrong one's diagnosis."""

from __future__ import annotations

import contextlib
import ctypes
import os
import random
import signal
import threading
import time
from concurrent.futures import Future

import pytest
from kazoo.exceptions import NoNodeError

from labsupport.checks.nats.commands import NatsDrivers
from labsupport.lessons import catalogue
from labsupport.lessons.l03_thrift.checks import caller
from labsupport.lessons.l04_nats.checks import workers
from labsupport.lessons.l05_kafka.checks import consumer
from labsupport.lessons.l09_leader_election.checks import line
from labsupport.node.verdict import Outcome, Verdict
from labsupport.observe.child import inflow
from labsupport.observe.wiretap import Wiretap
from labsupport.view.cards import VerdictCard
from tests.checks.test_answers import verdict_on
from tests.lessons.edited_solution import full_source
from tests.support import judging
from tests.support.exercise_folders import answer_path
from tests.support.judging import TESTS, Judge, stored_answer

judge = judging.judge


def stall(pid: int, seconds: float) -> None:
    """Stop a process for this long, as a busy machine might."""

    def resume():
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)

    os.kill(pid, signal.SIGSTOP)
    threading.Timer(seconds, resume).start()


def verdict_of_case(judge: Judge, name: str, title: str) -> Verdict:
    exercise = catalogue.find(name.split("/")[1])
    return judge.verdict(exercise, stored_answer(exercise, TESTS / name), seed=2, only=[title])


@pytest.mark.long
@pytest.mark.xdist_group("03.3")
@pytest.mark.parametrize(
    ("stalled", "sku", "seconds"), [("server", "next", 2), ("server", "sku-", 2), ("caller", "sku-", 6)]
)
def test_a_call_that_times_out_during_a_stall_does_not_fail_a_right_caller(monkeypatch, judge, stalled, sku, seconds):
    passes = caller.CallerStage.passes
    stalls = [seconds]

    def stall_before_the_reply(stage, text, *arguments, **options):
        if text.startswith(f"find('{sku}") and stalls:
            if stalled == "caller":
                stall(stage.worker.pid, stalls.pop())
            else:  # The server runs in the check's process, and this sleep keeps the GIL.
                ctypes.PyDLL(None).sleep(stalls.pop())
        return passes(stage, text, *arguments, **options)

    monkeypatch.setattr(caller.CallerStage, "passes", stall_before_the_reply)
    verdict = verdict_of_case(judge, "exercises/03.3/right/watchdog_timer.py", "a reply that arrives after the timeout")
    assert not stalls
    assert verdict.outcome is not Outcome.FAIL, VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.xdist_group("09.3")
@pytest.mark.parametrize("stalled", ["leader", "server"])
def test_a_session_that_expires_during_a_stall_does_not_fail_a_right_candidate(monkeypatch, judge, stalled):
    must_be_sole_leader = line.ElectionQueueCheck.must_be_sole_leader

    def stall_first(stage, candidate, **options):
        znode = stage.znodes()[0]
        if stalled == "server":
            # A resumed server may read a heartbeat just in time. Deleting the znode stands in for the expiry then.
            stall(stage.server.nodes[0].pid, 4)
            with contextlib.suppress(NoNodeError):
                stage.admin.delete(f"{line.QUEUE_PATH}/{znode}")
        else:
            stall(stage.candidates[candidate].pid, 5)
        stage.settles(lambda: znode not in stage.znodes(), what="the session to expire")
        stage.until(lambda: any(map(stage.work_calls, ["bob", "cid", "dot"])), "a successor", stage.candidates["bob"])
        must_be_sole_leader(stage, candidate, **options)

    monkeypatch.setattr(line.ElectionQueueCheck, "must_be_sole_leader", stall_first)
    verdict = verdict_of_case(
        judge, "exercises/09.3/right/state_listener.py", "four candidates join, one after another"
    )
    assert verdict.outcome is Outcome.UNKNOWN, VerdictCard(verdict).text()
    assert "busy" in verdict.summary


@pytest.mark.long
@pytest.mark.xdist_group("05.2")
def test_a_session_that_expires_during_a_stall_does_not_fail_a_right_consumer(monkeypatch, judge):
    case, stalls = consumer.Applying.job_outlasts_poll_interval, [consumer.SESSION_TIMEOUT_S + 2]

    def start_and_stall(stage):
        stage.next_consumer()
        stage.until(lambda: stage.held.reached, what="the first job")
        stall(stage.worker.pid, stalls.pop())

    monkeypatch.setattr(consumer.Applying, "start_over", start_and_stall)
    verdict = verdict_of_case(judge, "exercises/05.2/right/commits_each_job.py", case.situation)
    assert not stalls
    assert verdict.outcome is not Outcome.FAIL, VerdictCard(verdict).text()
    assert verdict or "busy" in verdict.summary


def stall_the_wire(monkeypatch, seconds: float, at) -> list[float]:
    """Delay the first message for which `at` is true. Return a list that is empty once that has happened."""
    record, stalls = Wiretap._record, [seconds]

    def stall_first(wire, event, stream):
        if stalls and at(event):
            time.sleep(stalls.pop())
        return record(wire, event, stream)

    monkeypatch.setattr(Wiretap, "_record", stall_first)
    return stalls


@pytest.mark.xdist_group("04.2")
def test_a_timeout_that_expires_during_a_stall_before_the_request_does_not_fail_a_right_client(monkeypatch, judge):
    ask, stalls = workers.Jobs._ask, []

    def stall_every_short_call(stage, timeout_s, *arguments):
        if timeout_s != workers.SHORT_TIMEOUT_S:
            return ask(stage, timeout_s, *arguments)
        stalls.append(held := stage.wire.stop_at(lambda event: event.name == "PONG" and event.who == stage.worker.name))
        call = ask(stage, timeout_s, *arguments)
        call.outcome.add_done_callback(lambda _: held.release())
        return call

    monkeypatch.setattr(workers.Jobs, "_ask", stall_every_short_call)
    verdict = verdict_on(TESTS / "exercises" / "04.2" / "right" / "deadline_covers_the_subscription.py", judge)
    assert stalls
    assert verdict, VerdictCard(verdict).text()


@pytest.mark.xdist_group("04.2")
@pytest.mark.parametrize(
    ("name", "timeout_s", "summary"),
    [
        ("ignores_the_timeout", workers.LONG_TIMEOUT_S, "gave up as early"),
        ("ignores_the_timeout-at_most_ten_seconds", workers.HOUR_S, "did not wait for the reply"),
    ],
)
def test_a_call_that_gave_up_is_diagnosed_although_its_result_arrives_late(
    monkeypatch, judge, name, timeout_s, summary
):
    order, delayed = NatsDrivers.order, []

    def order_with_a_late_result(drivers, actor, do, *arguments):
        future = order(drivers, actor, do, *arguments)
        if do != "ask" or arguments[-1] != timeout_s:
            return future
        delayed.append(late := Future())
        future.add_done_callback(
            lambda _: future.exception() or threading.Timer(0.5, late.set_result, [future.result()]).start()
        )
        return late

    monkeypatch.setattr(NatsDrivers, "order", order_with_a_late_result)
    verdict = verdict_on(TESTS / "exercises" / "04.2" / "wrong" / f"{name}.py", judge, full=timeout_s == workers.HOUR_S)
    assert delayed
    assert verdict.misconception == "ignores_the_timeout" and summary in verdict.summary, VerdictCard(verdict).text()


@pytest.mark.xdist_group("04.2")
def test_a_repeated_request_is_counted_although_the_result_overtakes_it(monkeypatch, judge):
    requests = set()

    def is_repeated(event):
        if event.kind != "publish" or not event.reply:
            return False
        is_known = tuple(event.bodies) in requests
        requests.add(tuple(event.bodies))
        return is_known

    stalls = stall_the_wire(monkeypatch, workers.SHORT_TIMEOUT_S, at=is_repeated)
    verdict = verdict_on(TESTS / "exercises" / "04.2" / "wrong" / "asks_again.py", judge)
    assert not stalls
    assert verdict.misconception == "asks_again", VerdictCard(verdict).text()


@pytest.mark.long
@pytest.mark.xdist_group("04.3")
def test_a_late_confirmation_of_an_acknowledgement_does_not_fail_a_right_answer(monkeypatch, judge):
    stalls = stall_the_wire(monkeypatch, 2, at=lambda event: event.kind == "ack")  # nats-py waits for one second.
    path = next(path for path in judging.answer_files("04.3") if "ack_sync()" in full_source(path))
    verdict = verdict_on(path, judge)
    assert not stalls
    assert judging.misconception(path) is None and verdict, VerdictCard(verdict).text()


@pytest.mark.parametrize(
    ("name", "full"),
    [
        pytest.param(
            name,
            full,
            id=name,
            marks=[pytest.mark.xdist_group(name[:4]), *([pytest.mark.long] if full else [])],
        )
        for name, full in {
            "04.1/handles_in_background": False,
            "04.1/silence_ends_it-after_a_minute": True,
            "04.1/unnamed-ready_after_a_timeout": True,
            "04.3/work_longer_than_ack_wait": False,
            "04.3/neglects_fetched_messages": True,
            "09.3/unnamed-gap_taken_for_its_turn": True,
            "09.3/takes_waking_for_its_turn-woken_means_first": True,
            "14.1/marked_before_confirmed-takes_it_out_first": True,
        }.items()
    ],
)
def test_a_mistake_is_diagnosed_although_the_reports_of_its_process_arrive_late(monkeypatch, judge, name, full):
    delays, chance = [], random.Random(1)

    class LateLines(inflow.Lines):
        def read(self):
            lines = super().read()
            delays.append(chance.uniform(0.1, 0.5))
            time.sleep(delays[-1])
            return lines

    monkeypatch.setattr(inflow, "Lines", LateLines)
    path = answer_path("wrong", name)
    verdict = verdict_on(path, judge, full=full)
    assert delays
    assert judging.is_right(verdict, judging.misconception(path)), VerdictCard(verdict).text()
