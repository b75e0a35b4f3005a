"""Run groups of test cases concurrently, and report the result as if they had run in order.

Cases against real servers spend most of their time waiting for a lease, a session or a timeout. A *lane* is a group of
consecutive cases with its own thread, servers and learner processes, so that its waits overlap with those of the other
lanes. The verdict comes from the first case in order that does not pass, no matter which lane finishes first.

Without spare memory, and in grading, each lane starts when the previous one has ended. Its cases get the same inputs.
"""

from __future__ import annotations

import copy
import math
import threading
from collections.abc import Callable, Sequence
from typing import Any

from labsupport.checks.answer import Answer
from labsupport.checks.run import PASSED, Run
from labsupport.processes import cancellation, free_memory

Play = Callable[[Answer, Run], None]
POLL_INTERVAL_S = 0.01
# Additional servers are started only if this much memory is free. It is enough for the largest cluster in a lesson.
SPARE_MEMORY_MB = 2_000


def has_spare_memory() -> bool:
    """Return whether enough memory is free to run extra servers that make a check faster."""
    return free_memory.measure().available_mb >= SPARE_MEMORY_MB


def can_use_lanes(run: Run) -> bool:
    """Return whether test cases may run concurrently: only in an interactive check, and only if memory is free.

    The memory is needed for additional servers.
    """
    return run.interactive and has_spare_memory()


def play_lanes(answer: Answer, run: Run, plans: Sequence[tuple[Sequence[str], Play]]) -> None:
    """Run each group of test cases in its own thread. If several cases fail, raise the first-listed one's exception.

    Args:
        answer: The learner's answer. The child processes that the verdict depends on are added to its `children`.
        run: The current run of the check, which shows the progress of the cases in order.
        plans: For each group, the titles of its cases and the function that iterates over them with `Run.each`.
    """
    launch_lock = threading.Lock()

    def launch(*arguments: Any) -> Any:
        with launch_lock:  # Start one process at a time, because `answer.launch` may not be thread-safe.
            return answer.launch(*arguments)

    is_concurrent = can_use_lanes(run)
    lanes = [_Lane(answer, run, launch if is_concurrent else answer.launch, play) for _, play in plans]
    lane_of = {title: lane for lane, (titles, _) in zip(lanes, plans, strict=True) for title in titles}
    current = lanes[0]
    try:
        for lane in lanes if is_concurrent else lanes[:1]:
            lane.start()
        # Wait until the first group has listed its test cases, which it does only after its servers have started.
        current.wait_for(lambda: current.own_run.situations)
        for title in run.each(lane_of):
            current = lane_of[title]
            if current.ident is None:
                current.start()
            current.wait_for_case(title)
            run.remark = run.remark or current.own_run.remark
    finally:
        for lane in lanes:
            lane.answer.interrupted.set()
        for lane in lanes:
            if lane.is_alive():
                lane.join()
        # Keep the child processes of the group that decided the verdict, and of the groups before it. Ignore later
        # groups, because their output and exceptions depend on timing.
        for lane in lanes[: lanes.index(current) + 1]:
            answer.children += lane.answer.children
        run.scene = current.own_run.scene


class _Lane(threading.Thread):
    """A thread that runs one group of test cases, with its own child processes, random numbers and interrupt flag."""

    def __init__(self, answer: Answer, run: Run, launch: Callable[..., Any], play: Play) -> None:
        super().__init__(name="check-lane", daemon=True)
        self.answer = copy.copy(answer)
        self.answer.children = []
        self.answer.interrupted = threading.Event()
        self.answer.launch = launch
        self.own_run = Run(run.exercise, run.seed, self.answer.interrupted, run.lend)
        self.own_run.record_goals = run.record_goals  # type: ignore[method-assign]
        self._main_run = run
        self._play = play
        self._error: BaseException | None = None

    def run(self) -> None:
        try:
            with cancellation.when(self.answer.interrupted.is_set):
                self._play(self.answer, self.own_run)
        except BaseException as error:  # `wait_for` re-raises this exception in the check's main thread.
            self._error = error
        finally:
            self.answer.close()

    def wait_for_case(self, title: str) -> None:
        """Wait until the test case `title` has passed. For this thread's last case, also wait for the thread to end."""

        def has_passed() -> bool:
            states = self.own_run.situations
            return states.get(title) == PASSED and title != list(states)[-1]

        self.wait_for(has_passed)

    def wait_for(self, condition: Callable[[], object]) -> None:
        """Wait until `condition` is true or this thread has ended. If the thread failed first, raise its exception."""

        def is_over() -> object:
            return condition() or not self.is_alive()

        self._main_run.wait_until(is_over, what="a test case", timeout_s=math.inf, every_s=POLL_INTERVAL_S)
        if self._error is not None and not condition():
            raise self._error
