"""Measure notebooks graded per minute by labsupport, nbgrader and Otter, on the same submissions.

The assignment is the small course in `tests/grading/corpus`, which has five pure-Python exercises. All three graders
run the same number of test cases on the same answers, and must award the marks that are known in advance. They take
turns, and each rate is the median over the rounds. nbgrader and Otter are installed once, into their own virtual
environment.

labsupport runs with its sandbox and one process per core, and adds processes while cores are idle. `nbgrader autograde`
uses a single process, so the class is divided among one such process per core. `otter run` grades one notebook at a
time.

Lesson 00 is graded by labsupport and by nbgrader too. The work differs there: nbgrader runs the whole notebook with its
checks, and labsupport runs only the answers.

The last rows measure lessons whose exercises are checked against real servers. ``bench grading/peers`` leaves them out,
``grading/nbgrader`` leaves Otter out too, and ``grading/02,04`` measures only those lessons. ``grading/release,04``
grades the same class with release 1.4.0 too.
"""

from __future__ import annotations

import contextlib
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from labsupport.errors import LabBug, SetupError
from labsupport.instructor.grading import grade
from labsupport.lessons import catalogue
from labsupport.services.commands import prefetch
from tests.bench.copies import MAX_COST_RATIO, RELEASE, answers_in, released_copy
from tests.bench.peer_graders import autograde, run_peer
from tests.lessons.edited_solution import full_source
from tests.support import given

ROOT = Path(__file__).resolve().parents[2]
CORPUS = ROOT / "tests" / "grading" / "corpus"
sys.path.insert(0, str(CORPUS))
os.environ["PYTHONPATH"] = str(CORPUS)  # The grader's child processes also import the corpus's modules.

import grading_course  # noqa: E402
from grading_course import RIGHT  # noqa: E402

LEARNERS, QUICK_LEARNERS = 100, 20
OTTERS, QUICK_OTTERS = 20, 4  # Otter grades only a sample, because it takes seconds per notebook.
ROUNDS, QUICK_ROUNDS = 3, 1
BROKER_LEARNERS, QUICK_BROKER_LEARNERS = 40, 8
LESSON_LEARNERS, QUICK_LESSON_LEARNERS = 20, 4
BROKER_LESSONS = ("02", "04", "12")
NAME = "small"

WRONG = {
    "99.1": RIGHT["99.1"].replace("max(self.time, time)", "self.time"),
    "99.2": RIGHT["99.2"].replace('"concurrent" if less and more else ', ""),
    "99.3": RIGHT["99.3"].replace('"big")', '"little")'),
    "99.4": RIGHT["99.4"].replace("max(replies)", "min(replies)"),
    "99.5": RIGHT["99.5"].replace("% len(ring)", "- 1"),
}
RAISING = {
    "99.1": RIGHT["99.1"].replace("self.time += 1", "self.tme += 1"),
    "99.2": "def compare(one, other:\n    return 1",
    "99.3": RIGHT["99.3"].replace("json.dumps(value)", "json.dumps(value)[None]"),
    "99.4": RIGHT["99.4"].replace("return max(replies)[1]", "raise KeyError(need)"),
    "99.5": RIGHT["99.5"].replace("sorted(", "sorted(None, "),
}
# These tests are equivalent to the checks of `grading_course`. nbgrader and Otter run them in the answer's process.
TESTS = {
    "99.1": """clock, time = Clock(), 0
for other in [None, 7, None, None, 3, 40, None, 41, 20, None] * 4:
    time = max(time, other or 0) + 1
    assert (clock.tick() if other is None else clock.receive(other)) == time""",
    "99.2": """for a, b, order in [({"a": 1}, {"a": 2}, "before"), ({"a": 2}, {"a": 1}, "after"), ({}, {}, "same"),
                          ({"a": 1}, {"b": 1}, "concurrent"), ({"a": 1, "b": 2}, {"b": 1, "a": 1}, "after")] * 8:
    assert compare(a, b) == order""",
    "99.3": """values = [{"n": 7, "text": "x"}, [1, None, True], "y" * 200]
stream = b"".join(len(data).to_bytes(4, "big") + data for data in (json.dumps(value).encode() for value in values))
assert b"".join(pack(value) for value in values) == stream and unpack(stream) == values""",
    "99.4": """import asyncio, threading
async def replica_of(answer):
    if answer is None:
        await asyncio.Event().wait()
    if answer == "down":
        raise ConnectionError("down")
    return answer
def read(replicas, got):
    reading = quorum_read([lambda answer=answer: replica_of(answer) for answer in replicas], 3)
    got.append(asyncio.run(asyncio.wait_for(reading, 6)))
for versions in [(3, 1, 2), (9, 8, 7), (4, 6, 5), (1, 2, 3), (2, 9, 1)]:
    got = []
    replicas = [*([version, f"value {version}"] for version in versions), None, "down"]
    thread = threading.Thread(target=read, args=(replicas, got))
    thread.start()
    thread.join()
    assert got == [f"value {max(versions)}"]""",
    "99.5": """import bisect, hashlib
def place_of(name):
    return int.from_bytes(hashlib.sha256(name.encode()).digest()[:8], "big")
nodes = [f"node{n}" for n in range(5)]
ring = sorted((place_of(node), node) for node in nodes)
for key in [f"key{n}" for n in range(300, 420, 4)]:
    assert owner(key, nodes) == ring[bisect.bisect(ring, (place_of(key), "")) % len(ring)][1]""",
}


def rows(quick: bool = False, part: str = "") -> Iterator[dict]:
    """Yield labsupport's grading rate beside each other grader's, and its rates for lessons that need servers."""
    with tempfile.TemporaryDirectory(prefix="bench-grading-") as name, contextlib.ExitStack() as stack:
        if part in ("", "peers", "nbgrader"):
            yield from _peer_rows(Path(name), quick, with_otter=part != "nbgrader")
            if part:
                return
        size = QUICK_BROKER_LEARNERS if quick else BROKER_LEARNERS
        numbers = [word for word in part.split(",") if word not in ("", "release")]
        release = stack.enter_context(released_copy()) if "release" in part.split(",") else None
        for number in numbers or BROKER_LESSONS:
            rate = _lesson_rate(Path(name, number), number, size, answers_from=release or ROOT)
            case = f"{size} notebooks of lesson {number}, real servers, right and wrong answers"
            row = {"case": case, "value": rate, "unit": "/min"}
            if release:
                row = _row(case, rate, RELEASE, _released_rate(release, number, size), round(1 / MAX_COST_RATIO, 2))
            yield row


def _peer_rows(folder: Path, quick: bool, with_otter: bool) -> Iterator[dict]:
    learners = _generate_class(QUICK_LEARNERS if quick else LEARNERS)
    rates: dict[str, list[float]] = {"ours": [], "nbgrader": [], "otter": []}
    peers = Peers(folder, learners)
    if with_otter:
        peers.assign_with_otter()
    sample = dict(list(learners.items())[: QUICK_OTTERS if quick else OTTERS])
    for _ in range(QUICK_ROUNDS if quick else ROUNDS):
        rates["ours"].append(_rate(learners, lambda: _grade_with_labsupport(folder, learners)))
        rates["nbgrader"].append(_rate(learners, lambda: autograde(peers.course, NAME)))
        if with_otter:
            rates["otter"].append(_rate(sample, lambda: peers.otter(sample)))
    ours = statistics.median(rates["ours"])
    case = f"{len(learners)} notebooks of 5 exercises, sandboxed, marks verified"
    yield _row(case, ours, "nbgrader autograde", statistics.median(rates["nbgrader"]), 12)
    if with_otter:
        yield _row(case, ours, f"otter run ({len(sample)} of them)", statistics.median(rates["otter"]), 25)
    yield _real_lesson_row(folder, peers, QUICK_LESSON_LEARNERS if quick else LESSON_LEARNERS)


def _row(case: str, value: float, peer: str, rate: float, times: float) -> dict[str, Any]:
    goal = {"goal": f"at least {times} times the baseline", "holds": value >= times * rate}
    return {"case": case, "value": value, "unit": "/min", "baseline": peer, "baseline_value": rate, **goal}


def _generate_class(size: int) -> dict[str, dict[str, str]]:
    """Return each learner's answers by exercise ID.

    Of every ten learners, four answer everything correctly, two have one or two wrong answers, two have one or two
    answers that raise, one answers only three exercises, and one submits a blank notebook.
    """
    rng, ids = random.Random(7), list(RIGHT)
    learners: dict[str, dict[str, str]] = {}
    for number in range(size):
        kind = number % 10
        faulty_ids = rng.sample(ids, rng.choice([1, 2]))
        faulty = WRONG if kind in (4, 5) else RAISING
        answers = {**RIGHT, **{id_: faulty[id_] for id_ in faulty_ids if kind in (4, 5, 6, 7)}}
        if kind in (8, 9):
            answers = {id_: answers[id_] for id_ in ids[: 3 * (kind == 8)]}
        learners[f"learner{number:03}"] = answers
    return learners


def _expected_marks(learners: dict[str, dict[str, str]]) -> dict[str, float]:
    return {name: 2.0 * sum(answers.get(id_) == RIGHT[id_] for id_ in RIGHT) for name, answers in learners.items()}


def _rate(learners: dict[str, Any], run_grader: Callable[[], dict[str, float]]) -> float:
    """Return the notebooks that `run_grader` grades per minute. Raise `LabBug` if it awards a wrong mark."""
    started = time.monotonic()
    marks = run_grader()
    elapsed_s = time.monotonic() - started
    expected = _expected_marks(learners)
    if marks != expected:
        wrong = {name: (marks.get(name), expected[name]) for name in expected if marks.get(name) != expected[name]}
        raise LabBug(f"a grader awarded wrong marks (awarded, expected): {wrong}")
    return 60 * len(learners) / elapsed_s


def _grade_with_labsupport(folder: Path, learners: dict[str, dict[str, str]]) -> dict[str, float]:
    submissions, out = folder / "ours", folder / "ours-out"
    shutil.rmtree(out, ignore_errors=True)
    submissions.mkdir(exist_ok=True)
    for name, answers in learners.items():
        (submissions / f"{name}.ipynb").write_text(json.dumps(_named(grading_course.notebook(answers), name)), "utf-8")
    options = grade.Options(modules=("grading_course",), seed=7)
    found = grade.grade([str(submissions)], out, options, lambda done, of: None)
    if found.weaknesses:
        raise SetupError(f"The sandbox is incomplete on this machine: {found.weaknesses[0]}", do="run it on Linux")
    return {learner.name: float(learner.points) for learner in found.learners}


def _named(notebook: dict[str, Any], name: str) -> dict[str, Any]:
    notebook["metadata"]["learner"] = name  # Identical notebooks would be graded only once.
    return notebook


def _real_lesson_row(folder: Path, peers: Peers, size: int) -> dict[str, Any]:
    """Grade the same solved notebooks of lesson 00 with labsupport and nbgrader, and require full marks from both."""
    lesson = catalogue.lesson("00")
    course = folder / "real-lesson"
    peers.assign_lesson(course, f"{lesson.notebook}.ipynb", size)

    def ours() -> dict[str, float]:
        found = grade.grade([str(course / "submitted")], course / "out", grade.Options(seed=7), lambda done, of: None)
        return {learner.name: float(learner.points) for learner in found.learners}

    rates = []
    for run_grader in (ours, lambda: autograde(course, NAME)):
        started = time.monotonic()
        marks = run_grader()
        rates.append(60 * size / (time.monotonic() - started))
        if list(marks.values()) != [lesson.points] * size:
            raise LabBug(f"a grader did not give full marks to {size} solved notebooks: {marks}")
    return _row(f"{size} solved notebooks of lesson 00", rates[0], "nbgrader autograde", rates[1], 1)


def _lesson_rate(folder: Path, number: str, size: int, answers_from: Path) -> float:
    """Return the notebooks graded per minute for one lesson, with a mix of correct and wrong answers."""
    lesson = catalogue.lesson(number)
    submissions = folder / "in"
    answers = {
        exercise.id: sorted(answers_in(answers_from, exercise.id, "right").glob("*.py"))
        + sorted(answers_in(answers_from, exercise.id, "wrong").glob("*.py"))[:2]
        for exercise in lesson.exercises
    }
    for index in range(size):
        notebook = json.loads(given.path(f"lessons/{lesson.notebook}.ipynb").read_text("utf-8"))
        for cell in notebook["cells"]:
            for id_, files in answers.items():
                if cell["id"] == f"x-{id_.replace('.', '-')}":
                    cell["source"] = full_source(files[index % len(files)], answers_from / "tests")
        (submissions / f"learner{index}").mkdir(parents=True)
        file = submissions / f"learner{index}" / f"{lesson.notebook}.ipynb"
        file.write_text(json.dumps(_named(notebook, str(index))), "utf-8")
    prefetch.bring(number)  # Otherwise, only the first grader's time would include the downloads.
    started = time.monotonic()
    found = grade.grade([str(submissions)], folder / "out", grade.Options(seed=7), lambda done, of: None)
    elapsed_s = time.monotonic() - started
    for learner in found.learners:
        index = int(learner.name.removeprefix("learner"))
        for mark in learner.papers[0].marks:
            files = answers[mark.exercise.id]
            file = files[index % len(files)]
            is_right = file.parent == answers_in(answers_from, mark.exercise.id, "right")
            if mark.verdict.outcome.value != ("pass" if is_right else "fail"):
                raise LabBug(f"{file} got the wrong verdict: {mark.verdict.summary}")
    return 60 * size / elapsed_s


def _released_rate(folder: Path, number: str, size: int) -> float:
    """Return the result of the `_lesson_rate` of the release in `folder`."""
    call = f"_lesson_rate(Path('class-{number}').absolute(), {number!r}, {size}, Path.cwd())"
    program = f"from tests.bench.bench_grading import Path, _lesson_rate; print({call})"
    done = subprocess.run([sys.executable, "-c", program], cwd=folder, check=True, stdout=subprocess.PIPE, text=True)
    return float(done.stdout.splitlines()[-1])


class Peers:
    """The baseline graders, nbgrader and Otter, set up to grade the class.

    Args:
        folder: Their working directory.
        learners: Each learner's answers by exercise ID.
    """

    def __init__(self, folder: Path, learners: dict[str, dict[str, str]]) -> None:
        self._folder, self._learners = folder, learners
        self.course = folder / "nbgrader"
        (self.course / "source" / NAME).mkdir(parents=True)
        self.course.joinpath("nbgrader_config.py").write_text("c = get_config()\nc.CourseDirectory.course_id = 'c'\n")
        source = self.course / "source" / NAME / "99.ipynb"
        source.write_text(json.dumps(_with_tests(RIGHT)), "utf-8")
        run_peer(self.course, "nbgrader", "generate_assignment", NAME, "--create")
        for name, answers in learners.items():
            submitted = self.course / "submitted" / name / NAME
            submitted.mkdir(parents=True)
            (submitted / "99.ipynb").write_text(json.dumps(_with_tests(answers)), "utf-8")
        self._otter = folder / "otter"

    def assign_with_otter(self) -> None:
        """Build the autograder that `otter` runs."""
        self._otter.mkdir()
        (self._otter / "master.ipynb").write_text(json.dumps(_master()), "utf-8")
        run_peer(self._otter, "otter", "assign", "master.ipynb", "dist", "--no-run-tests", "--no-pdfs")
        self._zip = next((self._otter / "dist" / "autograder").glob("*.zip"))

    def assign_lesson(self, course: Path, file_name: str, size: int) -> None:
        """Create an nbgrader course with one lesson, as docs/grading.md describes, and `size` solved submissions."""
        (course / "source" / NAME).mkdir(parents=True)
        shutil.copy(given.path(f"lessons/{file_name}"), course / "source" / NAME)
        settings = "c = get_config()\nc.CourseDirectory.course_id = 'c'\nc.ExecutePreprocessor.timeout = 300\n"
        (course / "nbgrader_config.py").write_text(settings)
        kernel = {
            "argv": [sys.executable, "-m", "ipykernel_launcher", "-f", "{connection_file}"],
            "display_name": "The course's Python",
            "language": "python",
            "env": {"PYTHONPATH": str(ROOT), "LAB_PROGRESS_FILE": str(course / "progress.jsonl")},
        }
        (course / "kernels" / "python3").mkdir(parents=True)
        (course / "kernels" / "python3" / "kernel.json").write_text(json.dumps(kernel))
        run_peer(course, "nbgrader", "generate_assignment", NAME, "--create", "--ClearSolutions.enabled=False")
        notebook = json.loads((course / "release" / NAME / file_name).read_text("utf-8"))
        solved = {cell["id"]: cell for cell in json.loads((ROOT / "solutions" / file_name).read_text("utf-8"))["cells"]}
        for cell in notebook["cells"]:
            if "exercise" in cell["metadata"].get("tags", ()):
                cell["source"] = solved[cell["id"]]["source"]
        for index in range(size):
            submitted = course / "submitted" / f"learner{index}" / NAME
            submitted.mkdir(parents=True)
            (submitted / file_name).write_text(json.dumps(_named(notebook, str(index))), "utf-8")

    def otter(self, learners: dict[str, dict[str, str]]) -> dict[str, float]:
        """Run `otter run` on each of these learners' notebooks in turn, and return their marks."""
        marks = {}
        for name, answers in learners.items():
            folder = self._otter / name
            folder.mkdir(exist_ok=True)
            (folder / "master.ipynb").write_text(json.dumps(_without_tests(answers)), "utf-8")
            run_peer(folder, "otter", "run", "-a", str(self._zip), "-o", str(folder), "master.ipynb")
            results = json.loads((folder / "results.json").read_text("utf-8"))
            marks[name] = float(sum(test.get("score", 0) for test in results["tests"]))
        return marks


def _code_cell(source: str, **metadata: Any) -> dict[str, Any]:
    return {"cell_type": "code", "execution_count": None, "metadata": metadata, "outputs": [], "source": source}


def _notebook(cells: list[dict[str, Any]]) -> dict[str, Any]:
    for number, cell in enumerate(cells):
        cell["id"] = f"cell-{number}"
    kernel = {"display_name": "Python 3", "language": "python", "name": "python3"}
    return {"cells": cells, "metadata": {"kernelspec": kernel}, "nbformat": 4, "nbformat_minor": 5}


def _with_tests(answers: dict[str, str]) -> dict[str, Any]:
    """Return a notebook for nbgrader, with an answer cell and a test cell for each exercise."""
    cells = [_code_cell(grading_course.HELPERS)]
    for id_ in RIGHT:
        name = id_.replace(".", "-")
        graded = {"schema_version": 3, "task": False}
        answer = {**graded, "grade_id": f"x-{name}", "grade": False, "solution": True, "locked": False}
        test = {**graded, "grade_id": f"t-{name}", "grade": True, "solution": False, "locked": True, "points": 2}
        cells.append(_code_cell(answers.get(id_, grading_course.STUBS[id_]), nbgrader=answer))
        cells.append(_code_cell(TESTS[id_], nbgrader=test))
    return _notebook(cells)


def _without_tests(answers: dict[str, str]) -> dict[str, Any]:
    sources = [answers.get(id_, grading_course.STUBS[id_]) for id_ in RIGHT]
    return _notebook([_code_cell(source) for source in (grading_course.HELPERS, *sources)])


def _master() -> dict[str, Any]:
    """Return the assignment as an Otter master notebook."""

    def raw(text: str) -> dict[str, Any]:
        return {"cell_type": "raw", "metadata": {}, "source": text}

    cells = [
        raw("# ASSIGNMENT CONFIG\nexport_cell: false\ninit_cell: false"),
        _code_cell(grading_course.HELPERS),
    ]
    for id_ in RIGHT:
        cells.append(raw(f"# BEGIN QUESTION\nname: q{id_.replace('.', '_')}\npoints: 2"))
        cells += [raw("# BEGIN SOLUTION"), _code_cell(RIGHT[id_]), raw("# END SOLUTION")]
        cells += [raw("# BEGIN TESTS"), _code_cell(TESTS[id_]), raw("# END TESTS"), raw("# END QUESTION")]
    return _notebook(cells)
