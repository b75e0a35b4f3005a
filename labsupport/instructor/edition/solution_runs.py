"""Run a notebook's solutions from top to bottom, to learn what its questions need and why a solution fails."""

from __future__ import annotations

import ast
import collections
import dataclasses
import itertools
import math
import textwrap
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from labsupport import statements
from labsupport.checks.answer import Answer, Child, ChildEnded
from labsupport.checks.run import DEFAULT_SEED, Decided, Lend, Run
from labsupport.errors import LearnerError
from labsupport.questions import reading
from labsupport.questions.events import FINISHED, REACHED, STARTED
from labsupport.questions.names import nodes
from labsupport.questions.question import Measured, Question, check_cell_id, is_written
from labsupport.questions.script import ANSWERS, SKIP_TAG, Role, Script
from labsupport.questions.trying import Result, Tester, is_unknown, usual_limit_s

MAX_SERVERS = 9  # A notebook gets at most this many servers of one system.
SEEDS = 3  # Solutions that use `random` are tried with this many seeds.
MAX_CELL_S = 90.0  # Three times this is still less than the default time limit of `grade`.
MARGIN = 3  # A learner's cell may take this many times as long as the solution's.


@dataclasses.dataclass
class _Observed:
    """One run of the solutions: each test's result by the ID of its cell, the last process, and `Tester.endless`."""

    results: dict[str, Result]
    child: Child
    endless: set[str]

    @property
    def has_passed(self) -> bool:
        return not (self.endless or any(one.ending for one in self.results.values()))

    def seconds(self) -> dict[str, float]:
        """Return how long each cell took, by ID."""
        reached = self.child.heard(REACHED)
        starts = [next(events) for _, events in itertools.groupby(reached, lambda event: event["cell"])]
        ends = [event["began"] for event in starts[1:]] + [one["at"] for one in self.child.heard(FINISHED)]
        return {event["name"]: end - event["began"] for event, end in zip(starts, ends, strict=False)}


class SolutionRuns:
    """The visible and the secret run of a notebook's solutions. Creating it runs them.

    Args:
        questions: The notebook's questions, with their files.
        hidden_files: The files that only the hidden tests get, in Base64.
        launch: Starts a child process.

    Raises:
        LearnerError: The machine could not run the solutions.
    """

    def __init__(
        self,
        solved: reading.Solved,
        questions: Sequence[Question],
        hidden_files: Mapping[str, str],
        launch: Callable[..., Any],
        lend: Lend,
    ) -> None:
        self._solved = solved
        self._questions = questions
        self._tested = [one for one in questions if not is_written(one)]
        self._hidden_files = hidden_files
        self._launch = launch
        self._lend = lend
        self._seed = 0
        self._servers = collections.Counter[str]()
        self._started = collections.Counter[str]()
        self._runs: dict[bool, _Observed] = {}  # The key is whether the run has the hidden tests.
        if self._tested:
            self._choose_seed()

    def _choose_seed(self) -> None:
        last = self._solved.graded[self._tested[-1].id]
        self._servers.update(last.script.servers)
        sources = [last.script.tests, *last.solutions.values(), *(cell.source for cell in last.script.cells)]
        hidden = [one for one in self._tested if one.has_hidden]
        for seed in range(SEEDS if any("random" in source for source in sources) else 1):
            self._seed = seed
            runs = {False: self._run(self._tested, is_secret=False)}
            if hidden:
                runs[True] = self._run(hidden, is_secret=True)
            has_passed = all(one.has_passed for one in runs.values())
            self._runs = runs if has_passed or not seed else self._runs
            if has_passed or any(one.endless for one in runs.values()):
                break
        self._seed = self._seed if all(one.has_passed for one in self._runs.values()) else 0

    def _script(self, question: Question, is_secret: bool) -> Script:
        script = (self._solved.graded if is_secret else self._solved.visible)[question.id].script
        return script._replace(seed=self._seed, servers=sorted(self._servers.elements()))

    def _run(self, questions: Sequence[Question], is_secret: bool, has_earlier_tests: bool = True) -> _Observed:
        """Run the solutions down to the last of `questions`, and again if they start more servers than they got."""
        last = questions[-1]
        tests = [(one.asked(script := self._script(one, is_secret)), script) for one in questions]
        if not has_earlier_tests:
            [(asked, script)] = tests
            tests = [(asked, script._replace(cells=[cell for cell in script.cells if cell.role is not Role.TEST]))]
        answer = Answer((), "source", b"", launch=self._launch)
        run = Run(last, DEFAULT_SEED, answer.interrupted, self._lend)
        tester = Tester(answer, run, set(), min_limit_s=MAX_CELL_S)
        work = {"work": list(self._solved.graded[last.id].solutions.items()), "is_history": False}
        results: dict[str, Result] = {}
        try:
            tester.run_to(tests, work, {**last.files, **(self._hidden_files if is_secret else {})}, results)
            for ending in (one.ending for one in results.values() if one.ending and is_unknown(one.ending)):
                raise ending
        except (Decided, ChildEnded, TimeoutError) as error:
            raise LearnerError(f"The solution of {last.id} could not be tested: {error}.", do="try again") from None
        assert tester.latest is not None
        self._started |= collections.Counter(event["system"] for event in tester.latest.heard(STARTED))
        needed = collections.Counter({system: min(count, MAX_SERVERS) for system, count in self._started.items()})
        if needed - self._servers:
            self._servers |= needed
            return self._run(questions, is_secret, has_earlier_tests)
        return _Observed(results, tester.latest, tester.endless)

    @property
    def outputs(self) -> set[str]:
        """Return the files that the solutions write. A run of the notebook has left them, and they may be answers."""
        return {name for run in self._runs.values() for event in run.child.heard(FINISHED) for name in event["changed"]}

    def seconds(self) -> dict[str, list[float]]:
        """Return how long each cell took in each run, by ID."""
        found: dict[str, list[float]] = {}
        for run in self._runs.values():
            for name, seconds in run.seconds().items():
                found.setdefault(name, []).append(seconds)
        return found

    def questions(self, earlier_limits_s: Mapping[str, float]) -> list[Question]:
        """Return the questions with their seed, their servers, their full scores and their time limits."""
        servers = sorted(self._servers.elements())
        limits_s = {}
        for name, times in self.seconds().items():
            limit_s = _limit_s(max(times), earlier_limits_s.get(name, 0))
            if name and limit_s > usual_limit_s(servers):
                limits_s[name] = limit_s
        measured = Measured(servers, limits_s, {one.id: self._full_score(one, one.has_hidden) for one in self._tested})
        found = {}
        for one in self._tested:
            own = [system for system in servers if system in self._solved.graded[one.id].script.servers]
            script = one.script._replace(seed=self._seed, servers=own, full_score=self._full_score(one, False))
            found[one.id] = dataclasses.replace(one, script=script, measured=measured)
        return [found.get(one.id, one) for one in self._questions]

    def _full_score(self, question: Question, is_secret: bool) -> float:
        points = self._solved.graded[question.id].script.full_score
        score = self._runs[is_secret].results[check_cell_id(question.id)].score
        if score is None:
            return points
        return score if score <= points else 0  # A number above the points is some other result.

    def notes(self) -> Iterator[str]:
        """Describe what the author should know about solutions that pass."""
        for system in sorted(self._started - self._servers):
            count = self._servers[system]
            yield f"it starts {self._started[system]} {system} servers, but gets only {count}, so they share data"
        if self._seed:
            yield "a solution fails with some random numbers, so a right answer may fail too; loosen the test"
        for one in self._tested:
            score = self._full_score(one, one.has_hidden)
            if score == self._solved.graded[one.id].script.full_score:
                continue
            if score:
                yield f"{one.id} gives the solution only {score:g} points; an answer that reaches those earns all"
            else:
                why = "the solution scores 0 or too much, or the cell prints to stderr"
                yield f"{one.id} gives no partial credit, because {why}"

    def failures(self) -> dict[str, str]:
        """Describe each solution that fails, by its question's ID, and under "" a given cell that does not finish."""
        found = {}
        for is_secret, run in self._runs.items():
            for cell in self._script(self._tested[-1], is_secret).cells:
                for key in (key for key in run.endless if cell.role is Role.GIVEN and cell.has(key)):
                    line = _first_line(nodes(cell.source)[int(key.partition(" ")[2])])
                    found[""] = (
                        f"the given `{line}` ends the process, or takes more than {MAX_CELL_S:g} s; if no answer or "
                        f"test needs its cell, give that the tag {SKIP_TAG}."
                    )
            for one in self._tested:
                result = run.results.get(check_cell_id(one.id))
                if result and result.ending and one.id not in found:
                    lines = [*_described(result), *self._likely_cause(one, is_secret)]
                    details = textwrap.indent("\n".join(lines), "    ")
                    found[one.id] = f"the solution of {one.id} ({one.title}) fails its tests:\n{details}"
        if not found and any(run.endless for run in self._runs.values()):
            found[""] = f"a solution that has no tests ends the process, or takes more than {MAX_CELL_S:g} s."
        return found

    def _likely_cause(self, question: Question, is_secret: bool) -> Iterator[str]:
        """Say which of the cells above may have made a solution fail, if any."""
        script = self._script(question, is_secret)
        name = check_cell_id(question.id)
        has_tests = any(cell.role is Role.TEST for cell in script.cells)
        if has_tests and not self._runs[is_secret].endless:  # Each further run would wait again.
            if not self._run([question], is_secret, has_earlier_tests=False).results[name].ending:
                yield "It passes without the earlier tests, which leave data behind. Reset that data in this test."
                return
            is_candidate = not is_secret and True in self._runs
            if is_candidate and not self._run([question], is_secret=True).results[name].ending:
                yield "It needs an earlier hidden test, which learners lack. Prepare its data in visible code."
                return
        answers: set[str] = set()
        for cell in script.cells:
            answers.update(cell.names if cell.role in ANSWERS else ())
            for node in nodes(cell.source) if cell.role is Role.GIVEN else ():
                if isinstance(node, ast.Expr) and statements.analyze(node).uses_now & answers:
                    yield (
                        f"The given `{_first_line(node)}` runs first. If that changes the test's data, reset the data "
                        f"in this test, or give that cell the tag {SKIP_TAG}."
                    )
                    return


def _limit_s(needed_s: float, earlier_s: float) -> float:
    """Return a cell's time limit. A limit that still fits is kept, so that each release writes the same file."""
    limit_s = 10.0 * math.ceil(MARGIN * needed_s / 10)
    return earlier_s if 0.9 * MARGIN * needed_s <= earlier_s <= 2 * limit_s else limit_s


def _described(result: Result) -> Sequence[str]:
    if isinstance(result.ending, Decided):
        return [result.ending.summary, *result.ending.fields.get("evidence", ())]
    return result.child.failure.lines if result.child.failure else ["its process was killed"]


def _first_line(node: ast.stmt) -> str:
    return ast.unparse(node).partition("\n")[0]
