"""Test how `release` generates the learners' notebooks and bundle from the solved notebooks."""

from __future__ import annotations

import argparse
import functools
import json
import pathlib
import re
import shutil
import subprocess
import sys
import zipfile

import pytest

from labsupport.documents import conversion, edition_files
from labsupport.errors import LabBug, LearnerError, SetupError
from labsupport.instructor.edition import edition, inclusion, release
from labsupport.lessons import catalogue
from tests.support import given


def notebook(*cells: dict) -> str:
    whole = [{"cell_type": "code", "execution_count": 3, "metadata": {}, "outputs": [], **cell} for cell in cells]
    return json.dumps({"cells": whole, "metadata": {"widgets": {}}, "nbformat": 4, "nbformat_minor": 5})


def released(*cells: dict) -> list[dict]:
    return json.loads(conversion.learners_text(notebook(*cells)))["cells"]


def bundle(folder: pathlib.Path) -> list[str]:
    """Build the learners' edition, and return the names of its files. `release` would also replace lessons/."""
    edition.write(folder, catalogue.lessons())
    return list(edition.given_out())


def test_the_lessons_folder_is_up_to_date_with_the_solutions():
    """A learner's work also makes a notebook differ, but then Git still has the generated one. CI is stricter."""
    for path, text in release.outdated().items():
        if text is not None and (path.parent != release.LESSONS or (release.ROOT / ".git").exists()):
            git = functools.partial(subprocess.run, cwd=release.ROOT, capture_output=True, text=True, check=True)
            assert path.parent == release.LESSONS, f"{path.name} is outdated: run `release`"
            blob = git(["git", "hash-object", "--stdin"], input=text).stdout.strip()
            history = git(["git", "log", "--format=", "--raw", "--no-abbrev", "-m", "--", path]).stdout
            assert blob in history, f"{path.name} is outdated: run `release`"


@pytest.fixture
def small_course(tmp_path, monkeypatch):
    """Release a course with one notebook in a temporary folder, and return the path of the learners' notebook."""
    (tmp_path / "lessons").mkdir()
    (tmp_path / "solutions").mkdir()
    shutil.copy(release.SOLUTIONS / "00_start_here.ipynb", tmp_path / "solutions")
    monkeypatch.setattr(release, "ROOT", tmp_path)
    monkeypatch.setattr(release, "LESSONS", tmp_path / "lessons")
    monkeypatch.setattr(release, "SOLUTIONS", tmp_path / "solutions")
    release.main(argparse.Namespace(for_learners=None))
    return tmp_path / "lessons" / "00_start_here.ipynb"


@pytest.mark.parametrize(
    ("name", "edit"),
    [
        ("00_start_here.ipynb", lambda data: data.replace(b"raise NotImplementedError", b"print")),
        ("00_start_here.ipynb", lambda data: data.replace(b'"execution_count": null', b'"execution_count": 1')),
        ("00_start_here.ipynb", lambda data: data[:1000] + b"\xff"),
        ("01_why_distributed.ipynb", lambda data: data),
        ("CONCEPTS.md", lambda data: data + b"Our own term"),
    ],
    ids=["answered", "run", "damaged", "its solved notebook was deleted", "glossary"],
)
def test_release_keeps_a_copy_of_a_notebook_that_may_contain_work(small_course, tmp_path, capsys, name, edit):
    generated = small_course.read_bytes()
    small_course.with_name(name).write_bytes(edit(generated))
    release.main(argparse.Namespace(for_learners=None))
    [copy] = tmp_path.glob(f"backups/*/lessons/{name}")
    assert copy.read_bytes() == edit(generated)
    assert str(copy.relative_to(tmp_path)) in capsys.readouterr().out
    assert release.outdated() == {}


def test_release_makes_no_copy_of_a_notebook_that_is_only_outdated(small_course, tmp_path):
    solved = tmp_path / "solutions" / small_course.name
    solved.write_text(solved.read_text("utf-8").replace(" the ", " a ", 1), "utf-8")
    assert small_course in release.outdated()
    release.main(argparse.Namespace(for_learners=None))
    assert not (tmp_path / "backups").exists()


def test_release_changes_nothing_if_it_cannot_keep_a_copy(small_course, tmp_path):
    small_course.write_text("my work")
    (tmp_path / "backups").write_text("a file in the way")
    with pytest.raises(SetupError, match="nothing was replaced"):
        release.main(argparse.Namespace(for_learners=None))
    assert small_course.read_text() == "my work"


def test_a_solution_region_is_replaced_by_its_stub_with_the_same_indentation():
    solved = (
        "def f():\n    ### BEGIN SOLUTION\n    #: raise NotImplementedError('f')\n    return 1\n    ### END SOLUTION\n"
    )
    assert conversion.without_solution(solved, "x") == "def f():\n    raise NotImplementedError('f')\n"


def test_a_region_without_a_stub_raises_not_implemented():
    solved = "### BEGIN SOLUTION\nx = 1\n### END SOLUTION"
    assert conversion.without_solution(solved, "x") == 'raise NotImplementedError("your code here")'


@pytest.mark.parametrize(
    "solved",
    [
        "### BEGIN SOLUTION\nx = 1",
        "x = 1\n### END SOLUTION",
        "### BEGIN SOLUTION\n### BEGIN SOLUTION\n### END SOLUTION",
        "x = 1  ### BEGIN SOLUTION\n### END SOLUTION",
    ],
)
def test_unpaired_solution_markers_raise_an_error_that_names_the_cell(solved):
    with pytest.raises(LabBug, match="cell x-9-9"):
        conversion.without_solution(solved, "x-9-9")


def test_outputs_and_counts_are_stripped_and_ids_kept():
    output = {"output_type": "stream", "name": "stdout", "text": "secret"}
    (cell,) = released({"id": "a-cell", "source": "1", "outputs": [output]})
    assert cell["outputs"] == [] and cell["execution_count"] is None and cell["id"] == "a-cell"


def test_cells_for_instructors_are_left_out():
    kept = {"id": "kept", "source": "1"}
    assert [
        cell["id"] for cell in released(kept, {"id": "x", "source": "2", "metadata": {"tags": ["instructor-only"]}})
    ] == ["kept"]


def test_exercise_and_check_cells_carry_nbgraders_metadata():
    exercise, check = released(
        {"id": "x-00-1", "source": "x", "metadata": {"tags": ["exercise"]}},
        {"id": "check-00-1", "source": 'check("00.1", echo)', "metadata": {"tags": ["check"]}},
    )
    assert exercise["metadata"]["nbgrader"] == {
        "grade": False,
        "grade_id": "x-00-1",
        "locked": False,
        "schema_version": 3,
        "solution": True,
        "task": False,
    }
    assert check["metadata"]["nbgrader"]["points"] > 0 and check["metadata"]["nbgrader"]["locked"]
    assert check["metadata"]["editable"] is False


@pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
def test_nbgraders_schema_holds_for_every_cell(lesson):
    """The rules are from nbgrader/nbgraderformat/v3.json and CheckCellMetadata in github.com/jupyter/nbgrader."""
    cells = json.loads(given.path(f"lessons/{lesson.notebook}.ipynb").read_text("utf-8"))["cells"]
    marked = [(cell, cell["metadata"]["nbgrader"]) for cell in cells if "nbgrader" in cell["metadata"]]
    for cell, told in marked:
        assert cell["cell_type"] == "code" and told["schema_version"] == 3
        assert set(told) - {"points"} == {"schema_version", "grade", "solution", "locked", "task", "grade_id"}
        assert all(type(told[name]) is bool for name in ("grade", "solution", "locked", "task"))
        assert re.fullmatch(r"[a-zA-Z0-9_-]+", told["grade_id"])
        assert ("points" in told) == told["grade"] and (told["grade"], told["locked"]) == (not told["solution"],) * 2
    assert len({told["grade_id"] for _, told in marked}) == len(marked)
    assert len(marked) == len(lesson.exercises) + (1 if lesson.project_file else len(lesson.exercises))
    assert sum(told.get("points", 0) for _, told in marked) == lesson.points
    signs = "BEGIN SOLUTION|END SOLUTION|HIDDEN TESTS|MARK SCHEME|AUTOTEST|HASHED"
    assert [cell["id"] for cell in cells if re.search(signs, "".join(cell["source"]))] == []


def test_releasing_a_notebook_is_deterministic_and_idempotent():
    text = notebook({"id": "a", "source": "### BEGIN SOLUTION\n1\n### END SOLUTION"})
    once = conversion.learners_text(text)
    assert conversion.learners_text(text) == once == conversion.learners_text(once)


@pytest.mark.parametrize("ids", [("a", "a"), ("A b",), ("",)])
def test_duplicate_or_malformed_cell_ids_are_rejected(ids):
    with pytest.raises((LabBug, ValueError)):
        released(*({"id": cell_id, "source": "1"} for cell_id in ids))


def test_the_learners_bundle_has_the_lessons_and_the_package_but_no_solutions(tmp_path):
    names = bundle(tmp_path / "course")
    assert {name.split("/")[0] for name in names} == set(edition_files.FOR_LEARNERS)
    assert [name for name in names if name.startswith(("solutions", "tests")) or "__pycache__" in name] == []
    assert (tmp_path / "course/lessons/00_start_here.ipynb").read_bytes() == given.path(
        "lessons/00_start_here.ipynb"
    ).read_bytes()
    with zipfile.ZipFile(tmp_path / "course.zip") as archive:
        assert archive.namelist() == [
            f"course/{name}"
            for name in (*names, inclusion.FILE, ".gitignore", edition_files.WORKFLOW, edition_files.MANIFEST)
        ]


def test_the_links_and_commands_in_the_learners_readme_exist_in_the_bundle(tmp_path):
    bundle(tmp_path / "course")
    text = (tmp_path / "course/README.md").read_text("utf-8")
    assert [
        link for link in re.findall(r"\]\((?!https:)([^#)]+)", text) if not (tmp_path / "course" / link).exists()
    ] == []
    shown = subprocess.run(
        [sys.executable, tmp_path / "course/labsupport", "--help"], capture_output=True, text=True, check=True
    ).stdout
    guide = (tmp_path / "course/docs/learning.md").read_text("utf-8")
    commands = set(re.findall(r"python3 -m labsupport (\w+)", text + guide))
    assert commands == {"lab", "pytest", "check", "hint", "progress", "pack", "update", "doctor"}
    assert [name for name in commands if f"\n    {name} " not in shown] == []
    assert "\n    test " not in shown and "\n    bench " not in shown


def test_a_passage_that_an_adapted_clone_marks_as_not_for_learners_is_left_out():
    page = b"Welcome\n<!-- not for learners -->\nThe exam's seed is 7.\n<!-- for all -->\nBegin here\n"
    assert edition_files.for_learners("README.md", page) == b"Welcome\nBegin here\n"


def test_answers_in_the_instructors_lessons_reach_neither_the_edition_nor_the_grader(tmp_path):
    course = given.copy_course(tmp_path / "course", "tests/")
    shutil.copy(course / "solutions/00_start_here.ipynb", course / "lessons")
    (course / "lessons/Untitled.ipynb").touch()
    program = """
import sys
from labsupport.submissions.assemble import Pristine
from labsupport.lessons import catalogue
from labsupport.instructor.edition import edition
from labsupport.documents import edition_files
assert list(Pristine.of(catalogue.lesson("00")).references) == ["00.1", "00.2"]
sys.stdout.buffer.write(edition.given_out()["lessons/00_start_here.ipynb"])
"""
    printed = subprocess.check_output([sys.executable, "-c", program], cwd=course)
    assert printed == given.path("lessons/00_start_here.ipynb").read_bytes()


@pytest.mark.long
def test_the_bundles_zip_file_is_reproducible(tmp_path):
    for name in ("one", "two"):
        bundle(tmp_path / name / "course")
    assert (tmp_path / "one/course.zip").read_bytes() == (tmp_path / "two/course.zip").read_bytes()


def test_a_bundle_never_overwrites_an_existing_folder(tmp_path):
    (tmp_path / "mine").write_text("kept")
    with pytest.raises(LearnerError, match="already exists"):
        bundle(tmp_path)
