"""If a notebook passes a check when it is run from top to bottom, the grader gives the points or asks for a review."""

from __future__ import annotations

import io
import json
import tarfile
import zipfile

import grading_course
import nbformat
import pytest
from grading_course import RIGHT, STUBS
from nbclient import NotebookClient

from labsupport.submissions import notebooks
from tests.grading.classes import graded

CLOCK = RIGHT["99.1"]
STUB = STUBS["99.1"]
WRONG = CLOCK.replace("+= 1", "+= 2")
CHECK = 'check("99.1", Clock)'


def stepping_by(expression):
    return CLOCK.replace("+= 1", f"+= {expression}")


def answer(source):
    """Mark a source as the exercise's own cell."""
    return {"id": "x-99-1", "source": source}


def saved(outcome):
    """Return the check cell with the output that it saved."""
    output = {"output_type": "display_data", "metadata": {}, "data": {"text/plain": [f"{outcome} 99.1 · clock\n"]}}
    return {"source": CHECK, "outputs": [output]}


def notebook(*cells) -> bytes:
    fields = [{"source": cell} if isinstance(cell, str) else cell for cell in cells]
    blank = {"cell_type": "code", "metadata": {}, "outputs": [], "execution_count": None}
    whole = [{**blank, "id": f"own-{number}", **one} for number, one in enumerate(fields)]
    return json.dumps({"nbformat": 4, "nbformat_minor": 5, "metadata": {}, "cells": whole}).encode()


PASSING = {
    "item_assignment": ["config = {}", "config['step'] = 1", answer(stepping_by("config['step']")), CHECK],
    "append_below_the_answer": ["steps = []", answer(stepping_by("steps[0]")), "steps.append(1)", CHECK],
    "loop_that_fills": ["steps = []", "for n in (1, 2):\n    steps.append(n)", answer(stepping_by("steps[0]")), CHECK],
    "changed_through_an_alias": ["steps = []\nsame = steps", "same.append(1)", answer(stepping_by("steps[0]")), CHECK],
    "filled_by_a_function": [
        "steps = []\ndef fill(target):\n    target.append(1)",
        "fill(steps)",
        answer(stepping_by("steps[0]")),
        CHECK,
    ],
    "global_set_by_a_function": [
        "def configure():\n    global step\n    step = 1",
        "configure()",
        answer(stepping_by("step")),
        CHECK,
    ],
    "registered_by_a_decorator": [
        "table = {}\ndef register(function):\n    table['step'] = function",
        "@register\ndef one():\n    return 1",
        answer(stepping_by("table['step']()")),
        CHECK,
    ],
    "method_added": [
        answer(WRONG),
        "def tick(self):\n    self.time += 1\n    return self.time\nClock.tick = tick",
        CHECK,
    ],
    "set_by_setattr": [answer(stepping_by("self.step")), "setattr(Clock, 'step', 1)", CHECK],
    "class_attribute_from_a_global": [
        "step = 1",
        answer(stepping_by("self.step").replace("class Clock:", "class Clock:\n    step = step")),
        CHECK,
    ],
    "constant_changed_later": ["step = 1", "first = step", "step = 5", answer(stepping_by("first")), CHECK],
    "constant_corrected_below_the_answer": ["step = 2", answer(stepping_by("step")), "step = 1", CHECK],
    "constant_changed_below_the_check": ["step = 1", answer(stepping_by("step")), CHECK, "step = 2"],
    "conditional_override": ["step = 1", "if len('') > 0:\n    step = 2", answer(stepping_by("step")), CHECK],
    "loop_variable_of_a_slow_cell": [
        "import time\nfor n in range(0 if 'IN_KERNEL' in dir() else 600):\n    time.sleep(1)",
        answer(f"for n in (1,):\n    step = n\n{stepping_by('step')}"),
        CHECK,
    ],
    "time_magic": [answer(f"%%time\n{CLOCK}"), CHECK],
    "capture_magic": ["\n%%capture output\nstep = 1", answer(f"%%capture\n{stepping_by('step')}"), CHECK],
    "line_magic": ["%time step = 1", answer(stepping_by("step")), f"%%time\n{CHECK}"],
    "second_attempt_in_a_new_cell": [answer(WRONG), CLOCK, CHECK],
    "second_attempt_with_its_own_check": [answer(WRONG), CHECK, CLOCK, CHECK],
    "broken_copy_below_the_check": [answer(CLOCK), CHECK, answer(WRONG), CHECK],
    "broken_copy_in_a_new_cell": [answer(CLOCK), CHECK, WRONG],
    "subclass_of_the_same_name": [answer(stepping_by("self.step")), "class Clock(Clock):\n    step = 1", CHECK],
    "alias": [answer(CLOCK.replace("class Clock", "class Mine")), "Clock = Mine", CHECK],
    "other_name_in_the_check": [answer(STUB), CLOCK.replace("class Clock", "class Mine"), "check('99.1', Mine)"],
    "check_in_the_answers_cell": [answer(f"{CLOCK}\nresult = {CHECK}\n{WRONG}")],
    "written_module": [
        "%%writefile written_tools.py\nSTEP = 1",
        answer(f"import written_tools\n{stepping_by('written_tools.STEP')}"),
        CHECK,
    ],
    "module_imported_in_a_method": [
        "%%writefile late_tools.py\nimport later_tools",
        "%%writefile later_tools.py\nSTEP = 1",
        answer(stepping_by("late_tools.later_tools.STEP").replace("self.time +=", "import late_tools; self.time +=")),
        CHECK,
    ],
    "answer_in_a_written_module": [answer(STUB), f"%%writefile clock.py\n{CLOCK}", "from clock import *", CHECK],
    "answer_in_a_script": [answer(STUB), f"%%writefile script.py\n{CLOCK}", "%run script.py", CHECK],
    "written_data_file": [
        "%%writefile step.txt\n1",
        answer(f"step = int(open('step.txt').read())\n{stepping_by('step')}"),
        CHECK,
    ],
    "new_notebook": [CLOCK, "print(check('99.1', Clock))"],
    "unrelated_cell_that_is_slow": [
        answer(CLOCK),
        "import time\ntime.sleep(0 if 'IN_KERNEL' in dir() else 600)",
        CHECK,
    ],
}
FAILING = {
    "broken_by_a_later_cell": [answer(CLOCK), "Clock.tick = lambda self: 0", CHECK],
    "redefined_above_the_check": [answer(CLOCK), WRONG, CHECK],
    "wrong_and_saved_as_wrong": [answer(WRONG), saved("FAIL")],
}
FOR_REVIEW = {
    "saved_as_passed": ([answer(WRONG), saved("PASS")], "shows PASS for 99.1, but the grader's verdict is FAIL"),
    "saved_as_passed_then_cleared": ([answer(STUB), saved("PASS")], "verdict is NOT STARTED"),
    "module_not_submitted": ([answer(f"import my_tools\n{CLOCK}"), CHECK], "No module named 'my_tools'"),
    "markdown_cell": ([{**answer(CLOCK), "cell_type": "markdown"}, CHECK], "x-99-1 is a Markdown cell"),
    "raw_cell": ([{**answer(CLOCK), "cell_type": "raw"}, CHECK], "x-99-1 is a raw cell"),
    "long_answer": ([answer(f"{'#' * 100_000}\n{CLOCK}"), CHECK], f"has {100_001 + len(CLOCK):,} characters"),
    "long_helper": ([f"step = 1{' ' * 100_000}", answer(stepping_by("step")), CHECK], "has 100,008 characters"),
    "many_attempts": (
        [cell for step in range(2, 12) for cell in (answer(stepping_by(step)), CHECK)],
        "too many attempts",
    ),
}
USES_A_MODULE = notebook(answer(f"from tools import STEP\n{stepping_by('STEP')}"), CHECK)
USES_A_PACKAGE = notebook(answer(f"from tools.steps import STEP\n{stepping_by('STEP')}"), CHECK)


def zip_of(files) -> bytes:
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return data.getvalue()


def tar_of(files) -> bytes:
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        for name, content in files.items():
            member = tarfile.TarInfo(name)
            member.size = len(content)
            archive.addfile(member, io.BytesIO(content))
    return data.getvalue()


WITH_FILES = {
    "module_beside": {"work.ipynb": USES_A_MODULE, "tools.py": b"STEP = 1"},
    "module_in_a_zip_file": {"work.zip": zip_of({"a/work.ipynb": USES_A_MODULE, "a/tools.py": b"STEP = 1"})},
    "package_in_a_tar_file": {
        "work.tar.gz": tar_of({"work.ipynb": USES_A_PACKAGE, "tools/__init__.py": b"", "tools/steps.py": b"STEP = 1"})
    },
    "same_notebook_with_a_wrong_module": {"work.ipynb": USES_A_MODULE, "tools.py": b"STEP = 2"},
}


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    folder = tmp_path_factory.mktemp("attempts")
    cells = PASSING | FAILING | {name: cells for name, (cells, _) in FOR_REVIEW.items()}
    submissions = {name: {"work.ipynb": notebook(*some)} for name, some in cells.items()} | WITH_FILES
    for learner, files in submissions.items():
        (folder / "in" / learner).mkdir(parents=True)
        for name, content in files.items():
            (folder / "in" / learner / name).write_bytes(content)
    return graded([folder / "in"], folder / "out", only=("99.1",))


def mark_of(results, name):
    (learner,) = [one for one in results.learners if one.name == name]
    return learner.papers[0].marks[0]


def test_the_examples_pass_or_fail_in_a_real_kernel_as_this_file_claims(tmp_path):
    start = "%reset -f\nIN_KERNEL = True\nticks = []\ndef check(exercise, kind):\n    ticks.append(kind().tick())"
    cells = []
    for name, sources in (PASSING | FAILING).items():
        cells += [start, *(one if isinstance(one, str) else one["source"] for one in sources)]
        cells.append(f"assert (1 in ticks) == {name in PASSING}, {name!r}")
    book = nbformat.v4.new_notebook(cells=[nbformat.v4.new_code_cell(source) for source in cells])
    NotebookClient(book, timeout=120, kernel_name="python3", resources={"metadata": {"path": str(tmp_path)}}).execute()
    assert all(cell.execution_count for cell in book.cells)


@pytest.mark.parametrize("name", [*PASSING, *list(WITH_FILES)[:-1]])
def test_an_answer_that_passes_in_the_notebook_gets_its_points(results, name):
    mark = mark_of(results, name)
    assert mark.points == 2, (mark.verdict.summary, mark.verdict.evidence)
    assert name not in results.open


@pytest.mark.parametrize("name", [*FAILING, "same_notebook_with_a_wrong_module"])
def test_an_answer_that_fails_in_the_notebook_fails_without_a_review(results, name):
    assert mark_of(results, name).verdict.outcome.value == "fail"
    assert name not in results.open


@pytest.mark.parametrize("name", FOR_REVIEW)
def test_a_doubtful_answer_gets_no_points_and_is_listed_for_review(results, name):
    assert mark_of(results, name).points == 0
    assert FOR_REVIEW[name][1] in " ".join(results.open[name])


def test_the_report_shows_the_helpers_that_ran(results):
    assert "steps.append(1)" in mark_of(results, "append_below_the_answer").code


@pytest.mark.parametrize("name", ["work.ipynb", "work.zip"])
def test_a_file_that_is_too_large_is_refused_with_its_true_size(name, tmp_path):
    (tmp_path / "in" / "ann").mkdir(parents=True)
    path = tmp_path / "in" / "ann" / name
    size = notebooks.MAX_FILE_BYTES + 30_000_000
    if name.endswith(".zip"):
        with zipfile.ZipFile(path, "w", zipfile.ZIP_DEFLATED, compresslevel=1) as archive:
            archive.writestr("work.ipynb", bytes(size))
    else:
        with path.open("wb") as file:
            file.truncate(size)
    (reason,) = graded([tmp_path / "in"], tmp_path / "out").open["ann"]
    assert "the file is 130.0 MB, and the limit is 100 MB" in reason


@pytest.mark.parametrize(("reference", "outcome"), [(CLOCK, "fail"), (WRONG, "unknown")], ids=["passes", "fails"])
def test_a_failure_counts_only_if_the_reference_solution_passes(reference, outcome, tmp_path, monkeypatch):
    solved = grading_course.notebook(RIGHT | {"99.1": reference})
    (tmp_path / "99_small.ipynb").write_text(json.dumps(solved))
    monkeypatch.setattr("labsupport.lessons.catalogue.solved_notebook", lambda lesson: tmp_path / "99_small.ipynb")
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "ann.ipynb").write_bytes(notebook(answer(CLOCK), CHECK))
    (tmp_path / "in" / "bob.ipynb").write_bytes(notebook(answer(stepping_by(3)), CHECK))
    results = graded([tmp_path / "in"], tmp_path / "out", only=("99.1",))
    assert [mark.verdict.outcome.value for mark in results.marks] == ["pass", outcome]
    assert ("the reference solution also fails with seed 7" in str(results.open)) == (outcome == "unknown")
