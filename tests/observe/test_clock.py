"""A check controls the clock of an answer, however that reads the time, and of nothing else."""

import time

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.run import run_check, situation
from labsupport.checks.stage import Stage
from labsupport.observe.child.clock import CLOCK
from labsupport.view.cards import VerdictCard
from tests.checks.own_exercises import own

YEAR_S = 365 * 24 * 3600
TIMEOUT_S = 60

READINGS = """
import dataclasses, datetime, time, time as t
from datetime import datetime as moment
from time import perf_counter as now

@dataclasses.dataclass
class Entry:
    at: float = dataclasses.field(default_factory=time.time)
    clock = time.monotonic

def answer(default=time.time):
    import time as inner
    from datetime import datetime as inner_moment
    return [
        time.time(), t.monotonic_ns() / 1e9, now(), inner.monotonic(), default(), Entry().at, Entry().clock(),
        __import__("time").time(), datetime.datetime.now(tz=datetime.timezone.utc).timestamp(),
        moment.utcnow().timestamp(), inner_moment.now().timestamp(), moment.today().timestamp(),
    ]
"""


def serve(given, tell, check):
    check.offer({"answer": given.answer, "share_with": CLOCK.share_with})
    check.over.wait()


def play(answer, case):
    """Call ``case(stage, child, call)`` in a check, where ``call(name, *arguments)`` calls a function in the child."""

    class Check(Stage):
        @situation("the only one")
        def only(self):
            self.worker, peer = self.launch_peer("worker", serve)
            case(self, self.worker, lambda *call: peer.ask(*call).result(TIMEOUT_S))

    answer = Answer(("answer",), "source", answer.encode()) if isinstance(answer, str) else answer
    verdict = run_check(own(Check.check, takes=("answer",)), answer, seed=1)
    assert verdict, VerdictCard(verdict).text()


@pytest.mark.parametrize("is_pickled", [False, True], ids=["file", "notebook"])
def test_every_way_to_read_the_time_shows_a_jump(is_pickled):
    def case(stage, child, call):
        before = call("answer")
        child.advance(YEAR_S)
        jumps = [now - then for now, then in zip(call("answer"), before, strict=True)]
        assert jumps == pytest.approx([YEAR_S] * len(before), rel=0.01)

    cell = {"__name__": "__main__"}
    exec(compile(READINGS, "cell.py", "exec"), cell)
    play(Answer.of(["answer"], [cell["answer"]]) if is_pickled else READINGS, case)


def test_a_library_keeps_the_real_time_unless_the_clock_is_shared_with_it():
    def case(stage, child, call):
        child.advance(YEAR_S)
        assert call("answer") - time.time() < YEAR_S / 2
        call("share_with", "logging")
        assert call("answer") - time.time() > YEAR_S / 2

    play("import logging\ndef answer(): return logging.makeLogRecord({}).created", case)


def test_the_replaced_functions_behave_like_the_originals():
    source = """
import pickle, time, unittest
from datetime import datetime
class Moment(datetime): ...
def answer():
    unittest.TestCase().assertRaises(ValueError, time.sleep, -1)
    unittest.TestCase().assertRaises(TypeError, time.sleep, "1")
    copies = pickle.loads(pickle.dumps([time.sleep, datetime.now]))
    return [type(copies[1]()) is datetime, type(Moment.now()) is Moment, copies[0] is time.sleep,
            type(time.time_ns()) is int]
"""

    def case(stage, child, call):
        child.advance(0.5)
        child.skip_sleeps()
        assert call("answer") == [True] * 4

    play(source, case)


@pytest.mark.parametrize("sleep", ["time.sleep", "threading.Event().wait"])
def test_sleeps_are_skipped_until_the_allowance_is_used_up(sleep):
    def case(stage, child, call):
        began = call("answer", 0.01)
        child.skip_sleeps(2 * YEAR_S - 0.05)
        readings = [call("answer", seconds) for seconds in (1e-5, YEAR_S, YEAR_S, 0.01)]
        child.sync()
        assert readings[-1] - began >= 2 * YEAR_S
        assert [one.seconds for one in child.sleeps] == [YEAR_S, YEAR_S]
        assert child.skipped_s() == pytest.approx(2 * YEAR_S - 0.05, abs=1e-4)

    play(f"import threading, time\ndef answer(seconds):\n {sleep}(seconds)\n return time.monotonic()", case)


@pytest.mark.parametrize(
    "lines",
    [
        "Thread(target=lambda: (done.set(), Event().wait())).start(); done.wait(); time.sleep(0.05)",
        "Timer(600, print).start(); time.sleep(0.05)",
        "pool = ThreadPoolExecutor(1); pool.submit(time.sleep, 0.2); pool.submit(done.set); assert done.wait(600)",
        "gate = Barrier(2); ThreadPoolExecutor().submit(list, map(Barrier.wait, [gate] * 2)); gate.wait(); "
        "time.sleep(0.05)",
    ],
    ids=["thread", "timer", "callback of a library", "job of an executor"],
)
def test_no_time_is_skipped_that_another_thread_needs(lines):
    def case(stage, child, call):
        child.skip_sleeps()
        call("answer")
        child.sync()
        assert child.skipped_s() == 0

    imports = "import time\nfrom concurrent.futures import *\nfrom threading import *"
    play(f"{imports}\ndone = Event()\ndef answer(): {lines}", case)
