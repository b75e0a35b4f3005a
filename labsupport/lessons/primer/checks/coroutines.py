"""Check task P.4 with a job that returns, fails or is canceled."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from labsupport.checks.run import situation
from labsupport.checks.stage import Stage
from labsupport.observe.child.returned import quote

POLL_INTERVAL_S = 0.005
MAX_POLLS = 100  # Each poll gives every task a turn, however busy the machine is.
STARTED = {"the job starts", "the heartbeats start"}
STOPPED = "the heartbeats stop"
CANCELED = "is canceled"
FAILS = "raises OSError"


async def run_job(given: Any, tell: Any, ending: str, value: int) -> tuple[list[str], list[str], str]:
    """Return the events before the job ends, all events, and how the learner's function ended."""
    events: list[str] = []
    may_end = asyncio.Event()

    async def job() -> int:
        events.append("the job starts")
        await may_end.wait()
        if ending == FAILS:
            raise OSError("the job failed")
        return value

    async def send_heartbeats() -> None:
        events.append("the heartbeats start")
        try:
            await asyncio.Event().wait()
        finally:
            events.append(STOPPED)

    async def call() -> str:
        try:
            return f"returns {quote(await given.with_heartbeats(job, send_heartbeats))}"
        except OSError:
            return FAILS
        except asyncio.CancelledError:
            return CANCELED

    task = asyncio.create_task(call())
    await _until(lambda: task.done() or STARTED.issubset(events))
    before = list(events)
    events.append(f"the job {ending}")
    if ending == CANCELED:
        task.cancel()
    else:
        may_end.set()
    await _until(lambda: task.done() and STOPPED in events)
    return before, list(events), task.result() if task.done() else "keeps waiting"


async def _until(condition: Callable[[], bool]) -> None:
    for _ in range(MAX_POLLS):
        await asyncio.sleep(POLL_INTERVAL_S)
        if condition():
            return


class Canceling(Stage):
    """The test cases of task P.4."""

    passed = "the heartbeats ran during the job, and stopped however it ended"

    @situation("the job returns a result", requirement=2)
    def returns(self) -> None:
        value = self.run.random.randrange(1000)
        self.must_end(f"returns {value}", value)

    @situation("the job raises an exception", requirement=3)
    def fails(self) -> None:
        self.must_end(FAILS)

    @situation("the job is canceled", requirement=3)
    def is_canceled(self) -> None:
        self.must_end(CANCELED)

    def must_end(self, ending: str, value: int = 0) -> None:
        before, events, outcome = self.launch("worker", run_job, ending=ending, value=value).result()
        self.must(
            set(before) == STARTED,
            misconception={"not_in_the_background": len(before) == 1},
            sentence="the job and the heartbeats were not running at the same time",
            evidence=before or ["neither was started"],
            requirement=1,
        )
        self.must(
            STOPPED in events,
            misconception="task_left_running",
            sentence="the heartbeats continued after the job had ended",
            evidence=events,
            requirement=3,
        )
        self.must(
            outcome == ending,
            misconception="",
            sentence="your function did not pass on the job's outcome",
            expected=ending,
            got=outcome,
            evidence=events,
            requirement=2,
        )
