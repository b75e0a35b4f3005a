"""Find the stored answers and judge them, with processes forked from a zygote and with pooled servers.

A wrong answer's file is named after its misconception, as in `auto_ack.py`. Other answers with the same mistake add a
suffix after a hyphen, as in `auto_ack-pulls.py`. If the exercise lists no misconception for the mistake, the name
starts with `unnamed-`, and the verdict must name none, because a wrong diagnosis would mislead the learner.
An answer in production/ earns its points, and is named after the production case's diagnosis.
"""

from __future__ import annotations

import contextlib
import functools
import pathlib
import queue
import re
import types
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

import pytest

from labsupport.checks.answer import Answer
from labsupport.checks.exercise import Exercise
from labsupport.checks.run import run_check
from labsupport.checks.warm_servers import WarmServers
from labsupport.instructor.grading.execution import worker
from labsupport.instructor.grading.execution.server_pool import Servers
from labsupport.instructor.grading.reports import pages
from labsupport.instructor.grading.sandbox.sandbox import Sandbox, Zygote
from labsupport.lessons import catalogue
from labsupport.node.verdict import Outcome, Verdict
from labsupport.notebook import hints, slips
from labsupport.submissions import records
from labsupport.submissions.assemble import Pristine
from labsupport.submissions.notebooks import read
from labsupport.view.cards import HAPPENED, VerdictCard, as_sentence
from labsupport.view.citations import label_and_text
from labsupport.view.climb import Climb
from tests.lessons.edited_solution import full_source
from tests.support.exercise_folders import FOLDERS, answer_path, expected, expected_by_folder, folder_name

TESTS = pathlib.Path(__file__).resolve().parents[1]
SIDE_BY_SIDE = 4  # Several checks can share a core, because they mostly wait for other processes.


def answer_files(exercise: str = "*") -> list[pathlib.Path]:
    """Return the paths of the stored answers to one exercise or to all of them, with the right answers first."""
    folders = [f"{exercise}/right", f"{exercise}/wrong"]
    if "." in exercise:
        folders.insert(0, f"{exercise.partition('.')[0]}/right")
    return [path for folder in folders for path in sorted(FOLDERS.glob(f"{folder}/*.py"))]


def default_answers() -> list[pathlib.Path]:
    """Return the stored answers that the two tiers judge."""
    paths = []
    for folder, tables in expected_by_folder().items():
        for kind, names in tables.get("default", {}).items():
            paths += [answer_path(kind, f"{folder}/{name}") for name in names]
    return paths


def witnesses(exercise_id: str) -> dict[int, pathlib.Path]:
    """Map the number of each requirement of an exercise to a stored wrong answer whose verdict cites it."""
    table = expected(exercise_id).get("requirements", {})
    return {int(number): answer_path("wrong", f"{exercise_id}/{name}") for number, name in table.items()}


def cites(verdict: Verdict, exercise: Exercise, number: int) -> bool:
    """Return whether a verdict cites a requirement, or one of an earlier milestone that the requirement takes over."""
    if earlier := re.search(r"\(item \d+ of (\S+)\)$", verdict.requirement):
        return earlier[1] in exercise.cite(number)
    return verdict.requirement.endswith(f"(item {number})")


def demands_too_early(verdict: Verdict, exercise: Exercise) -> bool:
    """Return whether a failure cites a requirement that the statement lists only under a later stage."""
    cited = re.search(r"\(item (\d+)\)$", verdict.requirement)
    reached = exercise._staircase.plans[: verdict.stages_done + 1]
    return bool(cited and verdict.stages) and not any(int(cited[1]) in plan.requirements for plan in reached)


def assert_names_fault_and_sentence(verdict: Verdict, exercise: Exercise) -> None:
    """Require that a failure's card shows its test case and its requirement, and blames no line after progress."""
    if "First fix" in verdict.summary and not verdict.requirement:  # A typo breaks no requirement.
        return
    assert verdict.requirement, VerdictCard(verdict).text()
    _, sentence = label_and_text(exercise.id, verdict.requirement)
    if not verdict.failed_case and ticked_stage_of(sentence, verdict, exercise):  # The card has no later fault to show.
        return
    for climb in (None, Climb(tuple(exercise.stages), verdict.stages_done, is_gain=True)):
        shown = VerdictCard(verdict, climb=climb).text().partition(HAPPENED)[0]
        assert as_sentence(sentence) in shown, shown
        if any(state != "not reached" for _, state in verdict.situations):  # An answer can fail before the first case.
            assert f"test case: {as_sentence(verdict.failed_case)}" in shown, shown
        assert not (climb and re.search(r"Look at line .*\n.*line (always )?raised", shown)), shown


def ticked_stage_of(sentence: str, verdict: Verdict, exercise: Exercise) -> int:
    """Return the finished stage under which the statement has the quoted sentence, or 0 if there is none."""
    if re.search(r" of \S+\)$", verdict.requirement):  # Another milestone states it.
        return 0
    for number, plan in enumerate(exercise._staircase.plans[: verdict.stages_done], 1):
        listed = [one for one in exercise.requirements if one.number in plan.requirements and one.stage in (0, number)]
        if any(sentence.endswith(one.text) for one in listed):
            return number
    return 0


def assert_agrees_with_ticks(verdict: Verdict, exercise: Exercise) -> None:
    """Require that the hints are the failing stage's, and that a ticked stage is quoted only with the later fault."""
    if not verdict.stages:
        return
    failing = verdict.stages_done + 1
    if verdict.failed_case:
        assert exercise._staircase.number_of(verdict.failed_case) == failing, VerdictCard(verdict).text()
    plan = exercise._staircase.plans[failing - 1]
    _, sentence = label_and_text(exercise.id, verdict.requirement)
    ticked = ticked_stage_of(sentence, verdict, exercise)
    ladder = hints.ladder_after(types.SimpleNamespace(exercise=exercise), verdict, climb=None)
    stored = records.loads(Verdict, records.dumps(verdict))
    feedback = pages._card(types.SimpleNamespace(exercise=exercise, verdict=stored, hidden_failure=None))
    for card in (VerdictCard(verdict, ladder=ladder), feedback):
        # The grader's feedback has no hints for code that did not reach the test cases.
        assert card.stage_hint == plan.hint if card is not feedback or verdict.situations else not card.stage_hint
        shown = card.text().partition(HAPPENED)[0]
        explanation = re.search(r"comes from stage (\d+), .* that stage (\d+) adds: (.+)", shown)
        if ticked and as_sentence(sentence) in shown:
            assert explanation and explanation.group(1, 2) == (str(ticked), str(failing)), shown
            assert verdict.failed_case and verdict.failed_case in explanation[3], shown
            assert f"✓ Stage {ticked}:" in shown, shown
        else:
            assert not explanation, shown


def exercises_of(path: pathlib.Path) -> tuple[Exercise, ...]:
    """Return the exercises that a stored answer is for. A folder named after a project serves all its milestones."""
    name = folder_name(path)
    return (catalogue.find(name),) if "." in name else catalogue.lesson(name).exercises


def misconception(path: pathlib.Path) -> str | None:
    """Return the misconception that an answer's verdict must name, "" for none, or None for a right answer."""
    if path.parent.name == "right":
        return None
    name = path.stem.partition("-")[0]
    return "" if name == "unnamed" else name


def stored_answer(exercise: Exercise, path: pathlib.Path) -> Answer:
    """Return a file's answer. A near-copy is written out in full, because a verdict quotes and analyzes its lines."""
    return Answer(exercise.takes, "source", full_source(path).encode(), str(path))


def answer_in(notebook: bytes, exercise: Exercise) -> Answer:
    """Return a notebook's answer to an exercise, assembled as in grading."""
    lesson = catalogue.lesson(exercise.id[:2])
    cells, _ = read(notebook)
    (assembled,) = [one for one in Pristine.of(lesson).assemble(cells) if one.exercise == exercise.id]
    define = functools.partial(worker._define, cells=assembled.parts, path=lesson.modules(), cell_s=120)
    return Answer(exercise.takes, "pickle", b"", prepare=define)


def fails_at_import(verdict: Verdict) -> bool:
    """Return whether an answer could not be imported, or could not import something. None has that as its mistake."""
    pattern = r"\S+, line \d+, in <module>: |(ImportError|ModuleNotFoundError): "
    return any(re.match(pattern, line) for line in verdict.evidence)


def is_right(verdict: Verdict, wrong: str | None) -> bool:
    """Return whether a verdict is correct for an answer for which `misconception` returns `wrong`."""
    if wrong is None:
        return verdict.outcome is Outcome.PASS
    if fails_at_import(verdict):  # The answer is out of date, and the check has not seen its mistake.
        return False
    is_explained = bool(verdict.summary and verdict.evidence)
    return is_explained and (verdict.outcome, verdict.misconception) == (Outcome.FAIL, wrong)


class Judge:
    """Judges one answer at a time. Use it as a context manager. It starts sooner if it is given its exercises."""

    def __init__(self, *exercises: Exercise) -> None:
        self._exercises = exercises or [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]

    def __enter__(self) -> Judge:
        checks = [exercise.module for exercise in self._exercises]
        if any(exercise.id == "13.1" for exercise in self._exercises):
            checks += ["celery.apps.worker", "celery.worker.consumer", "celery.concurrency.prefork"]
        with contextlib.ExitStack() as stack:
            self._zygote = stack.enter_context(Zygote(checks, isolated=False))
            self._servers = stack.enter_context(Servers())
            self.warm_servers = stack.enter_context(WarmServers())
            self._open = stack.pop_all()
        return self

    def __exit__(self, *_: object) -> None:
        self._open.close()

    def verdict(
        self, exercise: Exercise, answer: Answer, seed: int, full: bool = False, only=None, once: bool = False
    ) -> Verdict:
        """Return the verdict on an answer.

        The test is the same either way. With `full`, it runs as the grader runs it: without screening, concurrent
        lanes or recorded lines.
        """
        with Sandbox(self._zygote) as sandbox:
            answer.launch = sandbox.launch
            if full:
                return run_check(exercise, answer, seed=seed, lend=self._servers.lend, only=only, has_lines=False)
            with self.warm_servers.for_check() as lend:
                verdict = run_check(exercise, answer, seed=seed, lend=lend, interactive=True, only=only, once=once)
            return slips.explain(exercise, verdict, answer)


class Handover:
    """A pytest plugin that keeps a judge running from one file to the next, if the next test needs one too.

    The tests of one exercise run in a row but lie in several files, and a judge and its servers take seconds to start.
    """

    def __init__(self) -> None:
        self.running: Judge | None = None
        self.is_lent = False

    @pytest.hookimpl(trylast=True)
    def pytest_runtest_teardown(self, nextitem: pytest.Function | None) -> None:
        wants_one = nextitem is not None and "judge" in nextitem.fixturenames
        is_needed_next = wants_one and getattr(nextitem.module, "judge", None) is judge
        if self.running and not (self.is_lent or is_needed_next):
            running = self.running
            self.running = None
            running.__exit__()


_handover = Handover()


@pytest.fixture(scope="module")
def judge(pytestconfig: pytest.Config) -> Iterator[Judge]:
    if not pytestconfig.pluginmanager.is_registered(_handover):
        pytestconfig.pluginmanager.register(_handover)
    _handover.running = _handover.running or Judge().__enter__()
    _handover.is_lent = True
    yield _handover.running
    _handover.is_lent = False


@contextlib.contextmanager
def side_by_side() -> Iterator[Callable[[Callable[[Judge, Any], Any], Iterable[Any]], list[Any]]]:
    """Yield a function like `map` that calls ``work(judge, item)`` for several items concurrently."""
    with contextlib.ExitStack() as stack, ThreadPoolExecutor(SIDE_BY_SIDE) as pool:
        free: queue.SimpleQueue[Judge] = queue.SimpleQueue()
        for _ in range(SIDE_BY_SIDE):
            free.put(stack.enter_context(Judge()))

        def judged(work: Callable[[Judge, Any], Any], one: Any) -> Any:
            judge = free.get()
            try:
                return work(judge, one)
            finally:
                free.put(judge)

        yield lambda work, given: list(pool.map(functools.partial(judged, work), given))
