"""Define one pytest test for each exercise. A test file imports these names to test the notebooks beside it.

| The learner's answer | pytest reports |
|---|---|
| Passes its check | passed |
| Does not pass, or cannot be read | failed, with the verdict as the message |
| Is untouched | skipped, or failed if LAB_REQUIRED names the lesson |
| Could not be judged on this machine | error |

LAB_REQUIRED also leaves out the other lessons, unless LAB_TEST_STARTED is set, as it is in the learners' workflow.
"""

from __future__ import annotations

import dataclasses
import os
from collections.abc import Mapping, Sequence
from pathlib import Path

import pytest

from labsupport import locations
from labsupport.checks.exercise import Exercise, Lesson
from labsupport.documents import conversion
from labsupport.errors import LabError, LearnerError
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome
from labsupport.notebook import history, record
from labsupport.notebook_tests import answers, kernel
from labsupport.notebook_tests.kernel import Result
from labsupport.questions.question import Question, checked
from labsupport.submissions import renamed
from labsupport.submissions.file_names import printable

REQUIRED_VARIABLE = "LAB_REQUIRED"
STARTED_VARIABLE = "LAB_TEST_STARTED"
SKIP_REASON = "not started"
RENAMED = "renamed notebook"
JUDGED = pytest.StashKey[dict[tuple[Path, str], dict[str, Result]]]()  # See `_judged_together`.


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Create a test for each exercise of the required lessons, or else of the tour and all released lessons."""
    if "result" not in metafunc.fixturenames:
        return
    folder = _folder_of(metafunc.module)
    try:
        if (folder / catalogue.CHECKS_FOLDER).is_dir():
            catalogue.add_lessons(folder / catalogue.CHECKS_FOLDER)
        required = _required()
        lessons = [lesson for lesson in catalogue.assignable() if lesson in required or _is_released(lesson, folder)]
    except LabError as error:
        raise pytest.Collector.CollectError(str(error)) from None
    plugins = metafunc.config.pluginmanager
    if not plugins.has_plugin(name := "not started"):
        plugins.register(_NotStarted(folder), name)
        plugins.register(_Renamed(), RENAMED)
    if required and os.environ.get(STARTED_VARIABLE, "") in ("", "0"):
        if not plugins.has_plugin(name := f"left out of {folder}"):
            plugins.register(_LeftOut(folder, [lesson for lesson in lessons if lesson not in required]), name)
        lessons = list(required)
    cases = [pytest.param(lesson, one, id=_test_id(lesson, one)) for lesson in lessons for one in checked(lesson)]
    metafunc.parametrize(("lesson", "exercise"), cases)


def _test_id(lesson: Lesson, exercise: Exercise) -> str:
    """Return an ID that ``-k`` selects by the lesson's name."""
    return f"{catalogue.TOUR_NAME}-{exercise.id}" if catalogue.is_stop(lesson.number) else exercise.id


@dataclasses.dataclass(eq=False)
class _LeftOut:
    """A plugin that names the started lessons which were not tested, so that a green run does not vouch for them."""

    folder: Path
    lessons: Sequence[Lesson]

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        if started := catalogue.by_name(one for one in self.lessons if answers.is_started(self.folder, one)):
            terminalreporter.write_line(
                f"Your work in {', '.join(started)} was not tested, because {REQUIRED_VARIABLE} leaves it out. "
                f"To test it too, set {STARTED_VARIABLE}=1.",
                yellow=True,
            )


@dataclasses.dataclass(eq=False)
class _NotStarted:
    """A plugin that says why exercises were skipped."""

    folder: Path

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        stats = terminalreporter.stats
        count = sum(report.longrepr[-1] == f"Skipped: {SKIP_REASON}" for report in stats.get("skipped", []))
        if not count:
            return
        lines = [f"Exercises that were skipped because your saved notebooks have no answer to them yet: {count}."]
        has_solutions = (self.folder.parent / "solutions" / "test_exercises.py").is_file()  # Only a clone has them.
        if has_solutions and not stats.keys() & {"passed", "failed"}:
            lines.append(f"To test the reference solutions instead, run: {locations.PROGRAM} pytest solutions -k tour")
        terminalreporter.write_line("\n".join(lines), yellow=True)


class _Renamed:
    """A plugin that names the notebooks which were tested in place of the course's own."""

    def __init__(self) -> None:
        self._copies: dict[str, dict[str, str]] = {}

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        for name, value in report.user_properties:
            if name == RENAMED:
                original, exercise, copy = str(value).split("/", 2)
                self._copies.setdefault(original, {})[exercise] = copy

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        for original, copies in self._copies.items():
            places = ", and ".join(f"to {exercise} is in {copy}" for exercise, copy in sorted(copies.items()))
            terminalreporter.write_line(
                f"Your best answer {places}, not in {original}. "
                "The grader counts only the notebook with the most points, so keep all your answers in one.",
                yellow=True,
            )


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Test each exercise once, although a working folder has two test files for the same notebooks."""
    first: dict[object, pytest.Item] = {}
    for item in items:
        if isinstance(item, pytest.Function) and item.function is test_exercise:
            first.setdefault((_folder_of(item.module), item.name), item)
        else:
            first[item] = item
    items[:] = first.values()


@pytest.fixture
def result(request: pytest.FixtureRequest, lesson: Lesson, exercise: Exercise) -> Result:
    """Judge the learner's answer. An unknown outcome ends the test here, which pytest reports as an error."""
    try:
        known = _judged_together(request, lesson) if isinstance(exercise, Question) else {}
        best = _best_result(_folder_of(request.module), lesson, exercise, known)
    except LabError as error:
        best = Result(Outcome.UNKNOWN, str(error))
    if best.renamed:
        original = f"{Path(lesson.notebook).name}.ipynb"
        request.node.user_properties.append((RENAMED, f"{original}/{exercise.id}/{printable(best.renamed)}"))
    if best.outcome is Outcome.UNKNOWN:
        pytest.fail(best.text, pytrace=False)
    return best


def test_exercise(lesson: Lesson, result: Result) -> None:
    if result.outcome is Outcome.NOT_STARTED and lesson not in _required():
        pytest.skip(SKIP_REASON)
    if result.outcome is not Outcome.PASS:
        pytest.fail(result.text, pytrace=False)


def _judged_together(request: pytest.FixtureRequest, lesson: Lesson) -> Mapping[str, Result]:
    """Check all selected questions of a lesson in one run of its notebook, once. Return the results by their calls."""
    folder = _folder_of(request.module)
    judged = request.config.stash.setdefault(JUDGED, {})
    if (folder, lesson.number) not in judged:
        selected = {item.name for item in request.session.items}
        recorded = history.recorded(record.path_in(folder))
        candidates = {}
        for one in checked(lesson):
            is_wanted = isinstance(one, Question) and f"{request.function.__name__}[{one.id}]" in selected
            for candidate in answers.find(folder, lesson, one).candidates if is_wanted else ():
                if candidate.work and one.id not in candidates:
                    candidates[one.id] = dataclasses.replace(candidate, history=recorded)
        place = (folder / lesson.notebook).parent
        judged[folder, lesson.number] = (
            kernel.judge_questions(candidates, place, lesson.modules()) if candidates else {}
        )
    return judged[folder, lesson.number]


def _best_result(folder: Path, lesson: Lesson, exercise: Exercise, known: Mapping[str, Result] = {}) -> Result:
    """Return the result of the best answer, as in grading. Only an untouched exercise counts as not started."""
    found = answers.find(folder, lesson, exercise)
    results = []
    unfinished = []
    recorded = history.recorded(record.path_in(folder))
    for candidate in (dataclasses.replace(one, history=recorded) for one in found.candidates):
        judged = known.get(candidate.call) or kernel.judge(
            candidate, (folder / lesson.notebook).parent, lesson.modules()
        )
        judged = dataclasses.replace(judged, renamed=candidate.renamed)
        if judged.outcome is Outcome.PASS:
            return judged
        if judged.outcome is not Outcome.NOT_STARTED:
            results.append(judged)
        elif not candidate.may_be_untouched:
            unfinished.append(Result(Outcome.FAIL, judged.text, renamed=judged.renamed))
    results.sort(key=lambda one: -one.credit)
    results += [Result(Outcome.FAIL, problem) for problem in found.problems]
    untouched = f"NOT STARTED {exercise.id} · {exercise.title}\n  The saved notebook has no answer to this exercise."
    unknown = [one for one in results if one.outcome is Outcome.UNKNOWN]
    return [*unknown, *results, *unfinished, Result(Outcome.NOT_STARTED, untouched)][0]


def _folder_of(module: object) -> Path:
    """Return the folder of a test file's notebooks. The file may name a subfolder as its ``NOTEBOOKS``."""
    return Path(vars(module)["__file__"]).resolve().parent / getattr(module, "NOTEBOOKS", "")


def _is_released(lesson: Lesson, folder: Path) -> bool:
    if (folder / f"{lesson.notebook}.ipynb").exists() or any(renamed.copies(lesson, folder)):
        return True
    return not catalogue.is_stop(lesson.number) and conversion.unedited(lesson) is not None  # The tour is optional.


def _required() -> Sequence[Lesson]:
    numbers = os.environ.get(REQUIRED_VARIABLE, "")
    try:
        return catalogue.chosen_lessons(numbers) if numbers.strip(" ,") else ()
    except LearnerError as error:
        raise LearnerError(f"{REQUIRED_VARIABLE} is {numbers!r}. {error.what}", do=error.do) from None
