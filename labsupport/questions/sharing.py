"""Let one run of a notebook serve all the questions whose cells are a prefix of it.

A learner may have moved or repeated an answer, so that its question has other cells. That question runs alone.
"""

from __future__ import annotations

import functools
from collections.abc import Callable, Iterable, Mapping, Sequence
from typing import NamedTuple

from labsupport.checks.answer import Answer
from labsupport.checks.run import Decided, Run
from labsupport.observe.child.failures import Interrupted
from labsupport.questions import merging
from labsupport.questions.question import Question, check_cell_id
from labsupport.questions.reading import Solved
from labsupport.questions.script import Script, Work
from labsupport.questions.trying import Result, Tester


class Submitted(NamedTuple):
    """The learner's cells and files for one question."""

    question: Question
    work: Sequence[Work]
    files: Mapping[str, str]


class _Path(NamedTuple):
    """All that runs for a question. See `merging.placed` for `places`."""

    submitted: Submitted
    script: Script
    places: Sequence[Sequence[Work]]

    def leads_to(self, other: _Path) -> bool:
        """Return whether the run of `other` begins with the run of this question."""
        ours, theirs = self.script, other.script
        end = len(ours.cells)
        test = (check_cell_id(self.submitted.question.id), ours.tests, False)
        return self is other or (
            [(cell.name, cell.source, bool(cell.left_out)) for cell in theirs.cells[end : end + 1]] == [test]
            and ours.seed == theirs.seed
            and self.places == other.places[: end + 1]
            and self.submitted.files.items() <= other.submitted.files.items()
            and all(
                one == two or (one[2:4] == two[2:4] and set(one.names) <= set(two.names))
                for one, two in zip(ours.cells, theirs.cells, strict=False)
            )
        )


class SharedRuns:
    """The visible and the secret run of one learner's notebook. The first check that needs a run starts it.

    Args:
        on_test: See `Tester`.
    """

    def __init__(self, submitted: Iterable[Submitted] = (), on_test: Callable[[str], None] = lambda name: None) -> None:
        self._on_test = on_test
        visible = {one.question.id: one for one in submitted}
        hidden = {name: one for name, one in visible.items() if one.question.has_hidden}
        self._waiting = {False: visible, True: hidden}  # These questions have not been in a run yet.
        self._results: dict[bool, dict[str, Result]] = {False: {}, True: {}}
        self._endless = {False: set[str](), True: set[str]()}

    def tester(
        self, answer: Answer, run: Run, solved: Solved | None, files: Mapping[str, str], is_secret: bool
    ) -> Tester:
        """Return a tester whose first attempt is a part of the shared run."""
        self._endless[True] |= self._endless[False]  # Nothing may pass in the other direction.
        first = functools.partial(self._result, solved, files, is_secret)
        return Tester(answer, run, self._endless[is_secret], first, self._on_test)

    def _result(
        self, solved: Solved | None, files: Mapping[str, str], is_secret: bool, tester: Tester
    ) -> Result | None:
        """Return the result of the tester's question, once. Without one, that question must run alone."""
        waiting = self._waiting[is_secret]
        results = self._results[is_secret]
        if tester.question.id in waiting:
            group = self._group(tester.question.id, solved, is_secret)
            for path in group:
                del waiting[path.submitted.question.id]
            if len(group) > 1:
                results |= self._run(group, files, tester)
        result = results.pop(check_cell_id(tester.question.id), None)
        if not result or result.ending:
            self._waiting[True].pop(tester.question.id, None)
        return result

    def _group(self, question_id: str, solved: Solved | None, is_secret: bool) -> list[_Path]:
        """Return the waiting questions of the longest run that serves this one, in order."""
        paths = {}
        for name, one in self._waiting[is_secret].items():
            visible = self._results[False].get(check_cell_id(name))
            # A hidden test counts only after the visible ones have passed, so it must not be awaited without need.
            if one.question.folder == self._waiting[is_secret][question_id].question.folder and not (
                is_secret and visible and visible.ending
            ):
                script = solved.script(one.question, is_secret) if solved else one.question.script
                paths[name] = _Path(one, script, merging.placed(script, one.work))
        ordered = sorted(paths.values(), key=lambda path: len(path.script.cells))
        last = next(path for path in reversed(ordered) if paths[question_id].leads_to(path))
        return [path for path in ordered if path.leads_to(last)]

    def _run(self, group: Sequence[_Path], files: Mapping[str, str], tester: Tester) -> dict[str, Result]:
        last = group[-1].submitted
        tests = [(path.submitted.question.asked(path.script), path.script) for path in group]
        results: dict[str, Result] = {}
        try:
            tester.run_to(tests, {"work": last.work, "is_history": False, "own_files": last.files}, files, results)
        except (Decided, Interrupted, TimeoutError) as error:
            if isinstance(error, Interrupted) and tester.run.interactive:
                raise
            # A limit of the grader has cut the run short. Only separate runs can tell whose fault that is.
            self._on_test("")
            tester.answer.interrupted.clear()
            return {name: one for name, one in results.items() if not one.ending and one.score is None}
        return results
