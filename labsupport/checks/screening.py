"""Test a learner's node class quickly, by simulating the test cases entirely inside child processes.

A judged run exchanges a line with the child for every event (`node_judge`), which makes it several times slower than
the simulation itself. The same seed gives the same run either way, so a learner's own check first lets a child run the
cases directly. The child reports only which runs passed. The judge repeats any other run itself, so every rejection and
its evidence come from a judged run.

Code in the child could forge these reports, which is why grading never uses screening.
"""

from __future__ import annotations

import contextlib
import copy
import itertools
import pkgutil
from collections.abc import Sequence
from typing import Any, NamedTuple

from labsupport.checks.answer import Answer, Child
from labsupport.observe.child import ChildEnded, Tell
from labsupport.observe.child.nodes import side_effects_forbidden
from labsupport.observe.child.process import MAX_REPORT_BYTES
from labsupport.sim import watchdog
from labsupport.sim.evidence import fingerprint
from labsupport.sim.world import World

# A check screens its runs in this many processes. The number is the same on every machine, because it decides the order
# of the printed output, and which runs can share hidden state.
PROCESSES = 2
# This is the timeout for one simulation in the child process. After a timeout, the check repeats the simulation in its
# own process, where it can report where the learner's code is stuck.
RUN_TIMEOUT_S = 5.0
# This is the largest trace that a simulation in the child process may produce. The check repeats a larger simulation in
# its own process, to find out whether it exceeds `MAX_REPORT_BYTES`.
MAX_TRACE_BYTES = MAX_REPORT_BYTES // 4
RECORD_BYTES = 50  # Each record of a trace counts this much, in addition to the values that a node chose.


class Sample(NamedTuple):
    """The run that `Trial.sample` chose in a child process, with its rank and the fingerprint of its trace there."""

    title: str
    seed: int
    rank: float
    fingerprint: str


class Screening(contextlib.AbstractContextManager["Screening"]):
    """Child processes that share a check's runs in turn. Each stops at its first run that does not pass.

    The results are read in the order of `runs`, so they do not depend on which process is faster.

    Args:
        answer: The learner's node classes.
        trial: The subclass of `Trial` that defines the test cases.
        runs: The test case's title and the seed for each simulation.
        seed: The seed of the check.
        processes: The largest number of child processes.
    """

    def __init__(
        self, answer: Answer, trial: type, runs: Sequence[tuple[str, int]], seed: int, processes: int = PROCESSES
    ) -> None:
        self._answer = answer
        self._runs = runs
        self._processes = 1 if answer.in_process else min(processes, len(runs))
        self._turns = itertools.cycle(range(self._processes))
        self._is_complete = False
        self.has_reached_goals = True  # This describes the latest run that has passed.
        self._trial = f"{trial.__module__}:{trial.__qualname__}"
        self._seed = seed
        self._earlier_children = list(answer.children)
        self._children: list[Child] = []
        self._start_child(answer)

    def next_run_passed(self) -> bool:
        """Wait until the next simulation has finished, and return whether the nodes passed."""
        # The other processes start only now, because the caller has needed a core for itself so far.
        while len(self._children) < self._processes:
            # The learner's `hash` depends on a child's position in `Answer.children`. All these processes take one
            # position, as the grader's single `Batch` does.
            unlisted = copy.copy(self._answer)
            unlisted.children = list(self._earlier_children)
            self._start_child(unlisted)
        report = _report(self._children[next(self._turns)], "passed")
        self.has_reached_goals = bool(report.get("has_reached_goals"))
        return bool(report)

    def reproduced_sample(self) -> Sample | None:
        """Return the run that `Trial.sample` would choose among all runs. Call this after the last simulation.

        Each child process repeats one of its runs. Return None unless each got an identical trace.
        """
        reports = [_report(child, "reproduced") for child in self._children]
        self._is_complete = all(reports)
        if not self._is_complete:
            return None
        samples = [Sample(*report["sample"]) for report in reports]
        return min(samples, key=lambda sample: (sample.rank, self._runs.index((sample.title, sample.seed))))

    def __exit__(self, *_: object) -> None:
        with contextlib.ExitStack() as stack:
            for child in self._children:
                stack.callback(child.close)
        listed, *others = self._children
        if self._is_complete:
            for child in others:
                listed._store_output(child.printed.encode())
        else:
            # Discard the output and errors, because the check will repeat the simulations in its own process.
            self._answer.children.remove(listed)

    def _start_child(self, answer: Answer) -> None:
        share = self._runs[len(self._children) :: self._processes]
        self._children.append(answer.start(screen, trial=self._trial, names=answer.takes, runs=share, seed=self._seed))


def _report(child: Child, event: str) -> dict[str, Any]:
    try:
        return child.expect(event, RUN_TIMEOUT_S)
    except (ChildEnded, TimeoutError):
        return {}


def _estimated_bytes(records: Sequence[tuple]) -> int:
    """Estimate how much data the nodes would report in a judged run. A message counts once, when it is sent."""
    values = [
        detail[4] if kind == "send" else detail  # This item of an envelope holds the message's fields.
        for _, kind, _, detail in records
        if kind not in ("deliver", "lose")
    ]
    return RECORD_BYTES * len(records) + len(ascii(values))


def screen(given: Any, tell: Tell, trial: str, names: list[str], runs: list[tuple[str, int]], seed: int) -> None:
    """In the child process, simulate the test cases, and report each simulation that passes to the check.

    Stop at the first exception.
    """
    base = pkgutil.resolve_name(trial)
    kinds = {name: getattr(given, name) for name in names}

    class Screened(base):  # type: ignore[misc, valid-type]
        """A variant of the check that raises OverflowError if a simulation's trace exceeds `MAX_TRACE_BYTES`."""

        explains = False

        def play(self, *args: Any, **kwargs: Any) -> World:
            self.require_small_trace()
            return super().play(*args, **kwargs)

        def require_small_trace(self) -> None:
            if hasattr(self, "world") and _estimated_bytes(self.world.records) > MAX_TRACE_BYTES:
                raise OverflowError("the trace is too long for screening")

    def passed_trials() -> Any:
        for title, run_seed in runs:
            one = Screened(kinds, title, run_seed)
            one.play_case()
            one.require_small_trace()
            tell("passed", has_reached_goals=one.has_reached_goals)
            yield one

    with side_effects_forbidden(), watchdog.watching(kinds.values()):
        sample = base.sample(passed_trials(), seed)
        if sample.is_reproduced_by(kinds):
            tell(
                "reproduced",
                sample=[sample.title, sample.seed, sample.sample_rank(seed), fingerprint(sample.world.trace)],
            )
