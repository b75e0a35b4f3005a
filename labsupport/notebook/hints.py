"""Reveal an exercise's hints one at a time, and lead from the last one to the worked solution."""

from __future__ import annotations

import difflib
import os
from collections.abc import Sequence
from html import escape

from labsupport import locations
from labsupport.checks.exercise import Exercise
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue
from labsupport.notebook import history, record
from labsupport.notebook.attempt import is_milestone, shell_command
from labsupport.notebook.shown_once import ShownOnce
from labsupport.processes.pyodide import IN_BROWSER
from labsupport.view.cards import Table, prose

NBGRADER = "NBGRADER_EXECUTION"


class Hints(ShownOnce, Table):
    """The first `rung` hints of an exercise as a table, followed by the next step or the worked solution."""

    def __init__(
        self,
        exercise: str,
        rung: int,
        all_hints: Sequence[str],
        next_step: str = "",
        solution: str = "",
        of_stage: tuple[str, str] | None = None,
    ) -> None:
        self.exercise = exercise
        self.rung = rung
        self.hints = tuple(all_hints[:rung])
        self.next_step = next_step
        self.solution = solution
        rows = [(f"{number}\xa0of\xa0{len(all_hints)}", text) for number, text in enumerate(self.hints, 1)]
        kind = "exercise" if exercise[0].isdigit() else "task"
        rows = [of_stage, *rows] if of_stage else rows
        super().__init__(f"Hints for {kind} {exercise}", ("", "hint"), rows or [("", f"This {kind} has no hints.")])

    def html(self) -> str:
        code = f'<pre tabindex="0">{escape(self.solution)}</pre>' if self.solution else ""
        return f"{super().html()}<p>{prose(self.next_step)}</p>{code}"

    def text(self) -> str:
        return "\n\n".join(filter(None, [super().text(), self.next_step, self.solution]))


def reveal(exercise: Exercise, rung: int | None, solution: bool, in_terminal: bool = False) -> Hints:
    """Record that the learner has seen more hints, and return them. See `hint` for the arguments."""
    count = len(exercise.hints)
    done = history.History(exercise, history.recorded()).done if exercise._staircase else 0
    stage_hint = exercise._staircase.hint(done)
    if rung is None:
        seen = [entry for entry in record.entries("hint") if entry.get("exercise") == exercise.id]
        # One hint for each stage must not lead to the outline of the whole solution.
        is_new_stage = bool(stage_hint and seen) and seen[-1].get("stages_done", 0) != done
        following = max((entry["rung"] for entry in seen), default=0) + (not is_new_stage)
        rung = count if solution else min(following, count)
    elif not isinstance(rung, int) or not 1 <= rung <= count:
        do = f"pass a number from 1 to {count}" if count else "leave the number out"
        raise LearnerError(f"Exercise {exercise.id} has no hint {rung!r}.", do=do)
    record.add("hint", exercise=exercise.id, rung=rung, **({"stages_done": done} if done else {}))
    code = available_solution(exercise) if solution else ""
    if code:
        next_step = "This is the worked solution. Read it, and then write your own without looking at it."
    elif solution or rung == count:
        next_step = way_to_solution(exercise, in_terminal)
    else:
        next_step = f"For the next hint, run `{hint_call(exercise, in_terminal)}`."
    of_stage = (f"Stage\xa0{done + 1}", stage_hint) if stage_hint else None
    return Hints(exercise.id, rung, exercise.hints, next_step, code, of_stage)


def hint_call(exercise: Exercise, in_terminal: bool, solution: bool = False) -> str:
    """Return the command or the Python call that shows the next hint, or the solution."""
    if in_terminal:
        return shell_command("hint", exercise.id, *["--solution"] * solution)
    return f'hint("{exercise.id}"{", solution=True" * solution})'


def available_solution(exercise: Exercise) -> str:
    """Return the reference solution, or "" in an edition without one and in nbgrader's feedback for learners."""
    solution = "" if NBGRADER in os.environ else catalogue.solution_of(exercise)
    production = catalogue.production_version_of(exercise)
    return _with_difference(solution, production) if solution and production else solution


def _with_difference(minimal: str, production: str) -> str:
    """Return a minimal solution, followed by the changes for production as comments, so that the whole still runs."""
    before, after = ([line for line in code.splitlines() if line.strip()] for code in (minimal, production))
    changes = list(difflib.unified_diff(before, after, lineterm=""))[3:]  # The first three lines are headers.
    return "\n".join(
        [
            "# This solution is minimal, to show the idea. The production version follows it.",
            minimal.strip(),
            "",
            "",
            "# For production, add the lines marked + and remove those marked -.",
            "#",
            *("#   ..." if line.startswith("@@") else f"# {line[0]} {line[1:]}" for line in changes),
        ]
    )


def way_to_solution(exercise: Exercise, in_terminal: bool) -> str:
    """Return the sentences that follow the last hint."""
    if available_solution(exercise):
        warning = " It also gives away the project's later milestones." if is_milestone(exercise) else ""
        return f"To see the worked solution, run `{hint_call(exercise, in_terminal, solution=True)}`.{warning}"
    in_class = "This edition has no worked solutions. In a class, show your instructor the check's result."
    is_instructors = exercise.id.partition(".")[0] in catalogue.INSTRUCTORS_NUMBERS
    if is_instructors or NBGRADER in os.environ or not (locations.INSTALLED or IN_BROWSER):
        return in_class
    return f"{in_class} If you study on your own, clone the course's repository, and open this lesson in `solutions/`."
