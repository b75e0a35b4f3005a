"""Describe one call of a check, and spell its follow-ups as Python for a notebook or as commands for a terminal."""

from __future__ import annotations

import ast
import dataclasses
import shlex

from labsupport import locations
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import DEFAULT_SEED
from labsupport.checks.search import Search
from labsupport.lessons import catalogue
from labsupport.node.verdict import Verdict
from labsupport.processes.notebook_kernel import ipython_shell

SEED = DEFAULT_SEED
ASK_FOR_REPORT = ("debugging", "Add `--report run.html` to the command below to step through the run in a browser.")


@dataclasses.dataclass(frozen=True)
class Attempt:
    """What the learner has asked to check.

    Attributes:
        path: The file that contains the answer, or None if the learner has passed objects.
        seed, stage: See `check`.
        case: The title of one test case to run once. In the simulator, `seed` is then the seed of that run.
        search: The search that follows a pass.
    """

    exercise: Exercise
    path: str | None = None
    seed: int = SEED
    stage: int | None = None
    case: str | None = None
    search: Search | None = None

    @property
    def in_terminal(self) -> bool:
        return self.path is not None and ipython_shell() is None

    @property
    def scope(self) -> str:
        """A label for a result that is not that of the complete check, and so does not count as progress."""
        if self.stage:
            return f"Stage {self.stage} of {len(self.exercise.stages)}"
        if self.search:
            return "Search"
        return "" if self.case is None else "One run"

    @property
    def arguments(self) -> str:
        """The positional arguments of `check`, `replay` or `search_seeds`, as Python source."""
        if self.path is None:
            return self.exercise.call.removeprefix("check(").removesuffix(")")
        return f'"{self.exercise.id}", {self.path!r}'

    @property
    def call(self) -> str:
        """The Python call that repeats the check."""
        options = f", stage={self.stage}" if self.stage else ""
        if self.case is not None and (self.exercise._is_recorded or self.exercise.replay is None):
            return f"replay({self.arguments}, case={self.case!r}, seed={self.seed})"
        return self._call(f"seed={self.seed}{options}")

    def repeat_command(self, verdict: Verdict) -> str:
        """Return the shell command that repeats a failure, or "" if there is none or the learner is in a notebook."""
        if verdict or not self.in_terminal:
            return ""
        case, seed = failing_run(verdict) or (self.case, self.seed)
        if case is not None:
            return self._command("--case", case, "--seed", str(seed))
        options = ["--stage", str(self.stage)] if self.stage else []
        return self._command("--seed", str(seed), *options)

    def remarks(self, verdict: Verdict) -> list[tuple[str, str]]:
        """Return labeled lines about the next step after `verdict`."""
        if verdict and verdict.record:
            return [
                ("timing", "This is a new run on real servers, so the order of its events can differ from the last.")
            ]
        if self.in_terminal and (verdict.again or verdict.record):
            return [ASK_FOR_REPORT]
        if not verdict or self.scope or not is_milestone(self.exercise) or not self.exercise.replay:
            return []
        call = f"from labsupport import search_seeds; search_seeds({self.arguments}, minutes=5)"
        search = self._command("--search", "5") if self.in_terminal else call
        return [("more runs", f"The grader runs this check with another seed. To try more seeds, use `{search}`.")]

    def _call(self, options: str) -> str:
        return f"{'check' if self.path is None else 'check_file'}({self.arguments}, {options})"

    def _command(self, *options: str) -> str:
        path = str(self.path)
        return shell_command("check", self.exercise.id, f"./{path}" if path.startswith("-") else path, *options)


def shell_command(*words: str) -> str:
    """Return one of the course's commands, quoted for a shell."""
    checks = catalogue.extra_checks()
    extra = ["--extra", str(checks.parents[1])] if checks and checks.parent.name == "lessons" else []
    return f"{locations.PROGRAM} {shlex.join([*words, *extra])}"


def failing_run(verdict: Verdict) -> tuple[str, int] | None:
    """Return the test case and the seed of the simulated run that a verdict is about, if there is one."""
    if not verdict.again.startswith("replay("):
        return None
    call = next(node for node in ast.walk(ast.parse(verdict.again)) if isinstance(node, ast.Call))
    case, seed, *_ = (ast.literal_eval(keyword.value) for keyword in call.keywords)
    return case, seed


def is_milestone(exercise: Exercise) -> bool:
    return any(lesson.project_file and exercise in lesson.exercises for lesson in catalogue.complete_lessons())
