"""Match a submitted notebook to its lesson, and assemble the code that has to run for each exercise.

An exercise cell is found by nbgrader's `grade_id`, which stays with a cell that is moved, retitled or copied, or by its
nbformat id. `attempts` selects the code. This module decides whether there is an answer at all, and
what the instructor should know about it.
"""

from __future__ import annotations

import dataclasses
import functools
import itertools
import pathlib
from collections.abc import Collection, Mapping, Sequence

from labsupport import statements
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import additions, conversion, starters
from labsupport.errors import LearnerError
from labsupport.lessons import catalogue, omissions
from labsupport.node.verdict import Outcome
from labsupport.questions.question import MAGIC, SETUP_CELL, Question, call_in, checked
from labsupport.submissions.attempts import Attempt, Part, Submission
from labsupport.submissions.notebooks import Cell, parse, read

# To identify a submitted notebook, the grader scores how well it matches each lesson. The score rises by this much for
# each exercise cell or check cell that the notebook shares with the lesson.
EXERCISE_CELL_SCORE = 200
CHECK_CALL_SCORE = 10
MAX_ATTEMPTS = 6  # At most this many distinct attempts at one exercise are judged.
# A notebook can yield many attempts at one exercise, most of them identical. The grader examines at most this many of
# them when it removes the duplicates.
MAX_EXAMINED_ATTEMPTS = 40
NO_EXERCISE_CELLS = "the notebook has lost all its exercise cells, so the complete notebook must be submitted"


@dataclasses.dataclass(frozen=True)
class Assembled:
    """A learner's answer to one exercise.

    Attributes:
        exercise: Its ID.
        parts, files, code: The first attempt; see `Attempt`. `parts` is empty if there is nothing to grade.
        alternatives: Further attempts, which are judged if the first one does not pass.
        missing: Why there is nothing to grade, or an empty string.
        outcome: The verdict's outcome if there is nothing to grade.
        problems: What the instructor should know, one line each.
        review: Why the instructor must review the answer unless it passes, or an empty string.
        saved_pass: Whether the notebook's saved output shows that the check passed.
        is_waived: Whether the notebook comes from a release that lacked the exercise. See `assembly.editions`.
        excused: The ID of a misconception that is not penalized, because the exercise's description in this notebook
            did not rule it out. See `later_requirements`.
        checksums: Those of the token sequences in `code`, to find similar answers. See `checksums.packed`.
        takes: The names of the objects that the exercise asks for.
        checked_file: The Python file that holds the answer according to the notebook, until that file has been found.
        python: The version of Python that the notebook states, such as "3.13", or an empty string.
        mismatch: Why the answer seems to need a newer Python or an earlier course, or an empty string. Unlike `review`,
            it affects only the verdicts that are made from now on, so a stored mark stays final.
        is_begun: Whether the exercise's own functions or classes differ from the starter code.
        is_written: Whether `code` is a text for the instructor to mark. No check runs, so `missing` is set too.
        has_other_tests: Whether the notebook's test cell differs from the question's, which runs instead.
        in_test_cell: If there is nothing to grade, the code of an edited test cell that defines a name in `takes`.
    """

    exercise: str
    parts: tuple[Part, ...] = ()
    files: dict[str, str] = dataclasses.field(default_factory=dict)
    code: str = ""
    alternatives: tuple[Attempt, ...] = ()
    missing: str = ""
    outcome: Outcome = Outcome.NOT_STARTED
    problems: tuple[str, ...] = ()
    review: str = ""
    saved_pass: bool = False
    is_waived: bool = False
    checksums: bytes = b""
    excused: str = ""
    takes: tuple[str, ...] = ()
    checked_file: str = ""
    python: str = ""
    mismatch: str = ""
    is_begun: bool = False
    is_written: bool = False
    has_other_tests: bool = False
    in_test_cell: str = ""

    @property
    def has_work(self) -> bool:
        return self.is_written or not self.missing


@dataclasses.dataclass(frozen=True)
class Pristine:
    """A lesson's unedited notebook: its code cells, and each exercise's answer cell and check cell.

    Attributes:
        prose: Its text cells if it asks for a written answer, and otherwise nothing.
        wordings: For such a lesson, `additions.wordings_of` it. The sandbox's user may be unable to read that file.
    """

    lesson: Lesson
    cells: tuple[Cell, ...]
    answers: Mapping[str, Cell]
    checks: Mapping[str, Cell]
    prose: tuple[Cell, ...] = ()
    wordings: frozenset[tuple[str, str]] = frozenset()

    @classmethod
    def of(cls, lesson: Lesson, folder: pathlib.Path | None = None) -> Pristine:
        """Read a lesson's notebook from `folder`, or by default as learners receive it."""
        original = None if folder else conversion.unedited(lesson)
        path = (folder or catalogue.notebook_folder(lesson)) / f"{lesson.notebook}.ipynb"
        document = parse(original or path.read_bytes())
        has_questions = any(conversion.WRITTEN_ANSWER in cell.tags for cell in document.prose)
        return cls.of_cells(lesson, document.cells, document.prose if has_questions else ())

    @classmethod
    def of_cells(cls, lesson: Lesson, cells: Sequence[Cell], prose: Sequence[Cell] = ()) -> Pristine:
        """Find the answer cell and the check cell of each exercise among a lesson's unedited code cells.

        Raises:
            LearnerError: An exercise that counts lacks one of these cells.
        """
        lesson = omissions.current().applied_to(lesson)
        answers: dict[str, Cell] = {}
        checks = {}
        latest = None
        for cell in cells:
            latest = cell if "exercise" in cell.tags else latest
            if "check" in cell.tags:
                exercise = next((one for one in lesson.exercises if one.call == call_in(cell.source)), None)
                if isinstance(exercise, Question):  # Several test cells may share an exercise cell.
                    answers.update((exercise.id, one) for one in cells if {"exercise", exercise.id} <= one.tags)
                    checks[exercise.id] = cell
                    continue
                if exercise and latest:
                    answers[exercise.id] = latest
                    checks[exercise.id] = cell
                if not lesson.project_file:  # The milestones of a project share their exercise cell.
                    latest = None
        if missing := [one.id for one in checked(lesson) if one.id not in answers]:
            raise LearnerError(
                f"The course's own {lesson.notebook}.ipynb lacks a cell of exercise {', '.join(missing)}.",
                cause=f"{catalogue.solved_notebook(lesson)} was edited after the last release",
                do="run `python3 -m labsupport release`, which applies the edit or explains what is missing",
            )
        has_questions = any(conversion.WRITTEN_ANSWER in cell.tags for cell in prose)
        wordings = frozenset(additions.wordings_of(lesson.notebook) if has_questions else ())
        return cls(lesson, tuple(cells), answers, checks, tuple(prose), wordings)

    def only(self, chosen: Collection[str]) -> Pristine:
        """Return a copy of this lesson that has only the chosen exercises."""
        exercises = tuple(exercise for exercise in self.lesson.exercises if exercise.id in chosen)
        return dataclasses.replace(self, lesson=dataclasses.replace(self.lesson, exercises=exercises))

    @functools.cached_property
    def names(self) -> frozenset[str]:
        """The IDs of all code cells in the lesson."""
        return frozenset(cell.id for cell in self.cells)

    @functools.cached_property
    def given(self) -> frozenset[str]:
        """The global names that the lesson defines outside its exercise cells.

        Such a name may also be an argument of a check, as in exercise 14.1.
        """
        return frozenset().union(*(statements.bound(cell.source) for cell in self.cells if "exercise" not in cell.tags))

    def recognized(self, cells: Sequence[Cell]) -> list[Cell]:
        """Return the submitted cells. A cell that has lost its ID gets the ID of the matching cell in the lesson.

        Editors such as Colab can remove cell IDs.

        A cell without an ID is recognized by its source. An answer cell is recognized by the check cell after it.
        """
        lost = self.names - {name for cell in cells for name in (cell.grade_id, cell.id)}
        texts = {cell.source.strip(): cell.id for cell in self.cells if cell.id in lost}
        asked = {self.checks[one.id].id: one for one in checked(self.lesson) if self.answers[one.id].id in lost}
        found: list[Cell] = []
        for cell in cells:
            if not self._has(cell) and (name := texts.pop(cell.source.strip(), "")):
                cell = dataclasses.replace(cell, id=name, grade_id="")
            exercise = asked.get(cell.grade_id or cell.id)
            if exercise and found and not self._has(found[-1]) and _may_answer(found[-1], exercise):
                found[-1] = dataclasses.replace(found[-1], id=self.answers[exercise.id].id, grade_id="")
            found.append(cell)
        return found

    def _has(self, cell: Cell) -> bool:
        """Return whether a cell has the ID of one of this lesson's cells."""
        return bool({cell.grade_id, cell.id} & self.names)

    def likeness(self, cells: Sequence[Cell], name: str = "") -> int:
        """Return a score for how well a submitted notebook matches this lesson.

        The IDs of exercise and check cells count most, other cell IDs count less, and the file name counts least.
        """
        marked = {cell.id for cell in (*self.answers.values(), *self.checks.values())}
        marked.add(SETUP_CELL.format(number=self.lesson.number))  # The lesson may have only written answers.
        present = {name for cell in cells for name in (cell.grade_id, cell.id) if name}
        named = self.lesson.notebook in name
        return 2 * len(present & self.names) + EXERCISE_CELL_SCORE * len(present & marked) + named

    def answered(self, cells: Sequence[Cell]) -> int:
        """Return a score for how many of this lesson's exercises the cells answer, without using cell IDs.

        A call of `check` for an exercise counts more than a definition of the objects that are passed to that check.
        """
        found = [statement for cell in cells for statement in statements.statements(cell.source)]
        called = {call.exercise for statement in found for call in statement.course_calls}
        bound = {name for statement in found for name in statement.binds}
        return sum(
            CHECK_CALL_SCORE * (one.id in called) + (set(one.takes) - self.given <= bound)
            for one in checked(self.lesson)
        )

    @functools.cached_property
    def references(self) -> dict[str, Assembled]:
        """The reference solutions by exercise ID. This is empty in the learners' edition, which has no solutions."""
        path = catalogue.solved_notebook(self.lesson)
        solved = self.assemble(read(catalogue.solved_text(path).encode())[0]) if path.is_file() else []
        return {answer.exercise: answer for answer in solved if answer.parts}

    def assemble(self, cells: Sequence[Cell]) -> list[Assembled]:
        """Return the answer to each exercise that has a check, given a submission's cells."""
        submission = Submission(cells, self.cells)
        saved = {verdict for cell in cells for verdict in cell.saved_verdicts}
        answers = []
        for exercise in checked(self.lesson):
            answer = self._answer(exercise, submission)
            answers.append(
                dataclasses.replace(
                    answer,
                    saved_pass=(exercise.id, "pass") in saved,
                    takes=tuple(exercise.takes),
                    checked_file=submission.checked_file(exercise),
                    has_other_tests=self._has_other_tests(exercise, cells),
                    in_test_cell=self._in_test_cell(exercise, cells) if answer.missing else "",
                )
            )
        has_exercise_cell = any(submission.copies(cell.id) for cell in self.answers.values())
        if has_exercise_cell or any(one.parts or one.checked_file for one in answers):
            return answers
        return [dataclasses.replace(one, review=one.review or NO_EXERCISE_CELLS) for one in answers]

    def _has_other_tests(self, exercise: Exercise, cells: Sequence[Cell]) -> bool:
        if not isinstance(exercise, Question):
            return False
        given = self.checks[exercise.id]
        found = [cell for cell in cells if cell.name == given.id or call_in(cell.source) == exercise.call]
        return bool(found) and _tests_in(given) not in map(_tests_in, found)

    def _in_test_cell(self, exercise: Exercise, cells: Sequence[Cell]) -> str:
        """Return the code of a test cell to which the learner has added a name that a question asks for, or ""."""
        if not isinstance(exercise, Question):
            return ""
        for given in self.checks.values():
            wanted = set(exercise.takes) - statements.bound(_without_magic(given))
            for cell in cells:
                is_copy = cell.name == given.id or call_in(cell.source) == call_in(given.source)
                if is_copy and wanted & statements.bound(_without_magic(cell)):
                    return _without_magic(cell)
        return ""

    def is_starter(self, source: str) -> bool:
        """Return whether a Python file has only the unchanged code of the lesson's exercise cells."""
        starter = "\n".join(cell.source for cell in self.cells if "exercise" in cell.tags)
        return statements.form(source) == statements.form(starter)

    def is_begun(self, exercise: Exercise, source: str) -> bool:
        """Return whether the exercise's own functions or classes in `source` differ from the starter code."""
        lesson = catalogue.lesson(self.lesson.number) if self.lesson.project_file else self.lesson  # See `only`.
        return not starters.is_untouched(source, self.answers[exercise.id].source, starters.own_names(lesson, exercise))

    def _answer(self, exercise: Exercise, submission: Submission) -> Assembled:
        name = self.answers[exercise.id].id
        copies = [submission.cells[index] for index in submission.copies(name)]
        written = [cell for cell in copies if not cell.skipped and not submission.is_stub(cell)]
        if not written and not self._is_answered_elsewhere(exercise, submission):
            return _unanswered(exercise, name, copies, submission)
        problems = []
        if not written:
            state = "is missing" if not copies else copies[0].skipped or "is unchanged"
            problems.append(f"exercise cell {name} {state}, so the answer was taken from other cells")
        elif len(copies) > 1:
            problems.append(f"exercise cell {name} appears {len(copies)} times; the best checked attempt counts")
        examined = list(itertools.islice(submission.attempts(exercise, name), MAX_EXAMINED_ATTEMPTS))
        distinct = {(attempt.parts, repr(attempt.files)): attempt for attempt in examined if attempt.parts}
        review = _skipped_code(submission)
        if not distinct:
            return Assembled(exercise.id, missing="the exercise cell contains no answer", review=review)
        first, *others = distinct.values()
        if len(others) >= MAX_ATTEMPTS or len(examined) == MAX_EXAMINED_ATTEMPTS:
            review = f"the notebook has too many attempts at this exercise; at most {MAX_ATTEMPTS} are judged"
        return Assembled(
            exercise.id,
            is_begun=self.is_begun(exercise, first.code),
            parts=first.parts,
            files=first.files,
            code=first.code,
            alternatives=tuple(others[-(MAX_ATTEMPTS - 1) :]),
            problems=tuple(problems),
            review=review,
        )

    def _is_answered_elsewhere(self, exercise: Exercise, submission: Submission) -> bool:
        """Return whether cells that the learner added or changed provide the answer."""
        if isinstance(exercise, Question):
            return bool(submission.answering(exercise, self.answers[exercise.id].id))
        own = [cell for cell in submission.cells[submission.submitted.start :] if not submission.is_unchanged(cell)]
        found = [statement for cell in own for statement in statements.statements(cell.source)]
        touched = {name for statement in found for name in statement.binds | statement.changes}
        if touched & (set(exercise.takes) - self.given):
            return True
        return any(
            one.arguments and (one.arguments != exercise.takes or submission.may_import(exercise, one.position))
            for one in submission.checkpoints(exercise)
        )


def _tests_in(cell: Cell) -> str:
    """Return the code of a question's test cell, regardless of its comments and its layout."""
    return statements.form(_without_magic(cell))


def _without_magic(cell: Cell) -> str:
    return MAGIC.sub("", cell.source, count=1)


def _unanswered(exercise: Exercise, name: str, copies: Sequence[Cell], submission: Submission) -> Assembled:
    """Return an empty answer that records why the notebook has nothing to grade for `exercise`."""
    if skipped := next((cell.skipped for cell in copies if cell.skipped), ""):
        return Assembled(exercise.id, missing=f"exercise cell {name} {skipped}", outcome=Outcome.UNKNOWN)
    review = _skipped_code(submission)
    if copies:
        return Assembled(exercise.id, missing="the exercise cell has not been changed", review=review)
    problem = f"exercise cell {name} is missing"
    return Assembled(exercise.id, missing="the exercise cell is missing", problems=(problem,), review=review)


def _skipped_code(submission: Submission) -> str:
    """Return a message about a code cell that was skipped for its size, or an empty string if there is none.

    The instructor must know about such a cell, because any answer might depend on it.
    """
    reasons = (cell.skipped for cell in submission.cells if cell.skipped.startswith("has"))
    return next((f"the grader skipped a cell that {reason}" for reason in reasons), "")


def _may_answer(cell: Cell, exercise: Exercise) -> bool:
    """Return whether a cell could be the learner's answer to `exercise`.

    It could be if it defines an object that the exercise's check takes, or if it is not valid Python.
    """
    return bool(statements.bound(cell.source) & set(exercise.takes)) or not statements.statements(cell.source)
