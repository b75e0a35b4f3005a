"""`release` honors an instructor's edit or refuses it at once, and never loses it."""

from __future__ import annotations

import argparse
import os
import shutil

import pytest

from labsupport.documents import conversion
from labsupport.errors import LearnerError
from labsupport.instructor.edition import edition, edits, release, structure, term
from labsupport.instructor.grading.policy.file import PolicyFile
from labsupport.lessons import catalogue, omissions
from labsupport.notebook.slips import vocabulary
from labsupport.submissions import notebooks
from labsupport.submissions.assemble import Pristine
from tests.publish.editing import append, change, delete, duplicate, text_cell
from tests.workspace.clones import commit, git
from tests.workspace.conftest import git_identity  # noqa: F401
from tests.workspace.editions import snapshot, sources

SOLVED = "solutions/00_start_here.ipynb"
GENERATED = "lessons/00_start_here.ipynb"
SECOND_EXERCISE = ("pinger-task", "x-00-2", "check-00-2")


def run(**options):
    return release.main(argparse.Namespace(for_learners=None, **options))


@pytest.fixture
def course(tmp_path, monkeypatch):
    """Return the folder of a released course with one lesson."""
    (tmp_path / "solutions").mkdir()
    shutil.copy(release.ROOT / SOLVED, tmp_path / SOLVED)
    shutil.copy(release.ROOT / ".gitignore", tmp_path)
    monkeypatch.setattr(edition, "ROOT", tmp_path)
    monkeypatch.setattr(release, "ROOT", tmp_path)
    monkeypatch.setattr(release, "LESSONS", tmp_path / "lessons")
    monkeypatch.setattr(release, "SOLUTIONS", tmp_path / "solutions")
    run()
    return tmp_path


def refusal(course):
    """Return the message of a refused release, which must have changed nothing."""
    before = snapshot(course)
    with pytest.raises(LearnerError) as caught:
        run()
    assert snapshot(course) == before
    return str(caught.value)


BREAKING_EDITS = {
    "without a check cell": lambda path: delete(path, "check-00-2"),
    "does not follow its exercise cell": lambda path: delete(path, "x-00-2"),
    "checks exercise 00.2, but": lambda path: delete(path, "check-00-1", "x-00-2"),
    "still states it": lambda path: delete(path, "x-00-2", "check-00-2"),
    "no exercise left": lambda path: delete(path, "echo-intro", "x-00-1", "check-00-1", *SECOND_EXERCISE),
    "remove the copy's tags": lambda path: duplicate(path, "x-00-1"),
    "repeated check cell": lambda path: duplicate(path, "check-00-1"),
    "changed or repeated": lambda path: change(path, "check-00-1", source="check('00.1', Echoer)"),
    "does not mark its solution": lambda path: change(path, "x-00-1", source="Echoer = 1"),
    "from the cell echo-messages": lambda path: delete(path, "echo-messages"),
    "from the cell asks-again": lambda path: change(path, "asks-again", metadata={"tags": ["instructor-only"]}),
    "marker is misplaced": lambda path: change(path, "summary", source="### Begin solution\nYes.\n### End solution"),
    "cannot be read as a notebook": lambda path: path.write_text("<<<<<<< HEAD"),
    "no lesson has that name": lambda path: shutil.copy(path, path.with_stem(f"{path.stem}-Copy1")),
}


@pytest.mark.parametrize("message", BREAKING_EDITS)
def test_an_edit_that_would_break_the_lesson_is_refused_with_the_files_name(course, message):
    BREAKING_EDITS[message](course / SOLVED)
    refused = refusal(course)
    assert message in refused
    assert "solutions/00_start_here" in refused


@pytest.mark.parametrize("evidence", ["an earlier release", "Git", "the files' times"])
@pytest.mark.parametrize(
    "edit",
    [
        lambda path: change(path, "summary", source="Our own words"),
        lambda path: append(path, text_cell("ours", "Our own words")),
        lambda path: delete(path, "summary"),
    ],
    ids=["reworded", "added", "deleted"],
)
def test_an_edit_in_lessons_stays_until_it_is_made_in_the_solved_notebook(course, edit, evidence):
    edit(course / GENERATED)
    wanted = sources(course / GENERATED)
    if evidence != "an earlier release":
        (course / edits.RECORD_FILE).unlink()
    if evidence == "Git":
        git(course, "init")
        commit(course, {})
    os.utime(course / (SOLVED if evidence == "the files' times" else GENERATED), (0, 0))
    assert f"make these edits in {course / SOLVED}" in refusal(course)
    edit(course / SOLVED)
    run()
    assert sources(course / GENERATED) == wanted


def test_editing_undoing_and_merging_solved_notebooks_needs_no_backup(course):
    git(course, "init", "--initial-branch=main")
    commit(course, {})
    git(course, "checkout", "-b", "theirs")
    change(course / SOLVED, "summary", source="Their summary")
    run()
    commit(course, {})
    change(course / SOLVED, "questions", source="Committed without a release")
    commit(course, {})
    git(course, "checkout", "main")
    change(course / SOLVED, "smallest", source="A draft")
    run()
    git(course, "checkout", SOLVED)
    run()
    git(course, "merge", "theirs")
    change(course / SOLVED, "smallest", source="Our words")
    run()
    assert {"Their summary", "Committed without a release", "Our words"} < {*sources(course / GENERATED).values()}
    assert not (course / "backups").exists()


def test_own_notebooks_stay_in_lessons_and_are_not_given_out(course):
    (course / "lessons/lecture5.ipynb").write_text('{"cells": []}')
    shutil.copy(course / GENERATED, course / "lessons/demo.ipynb")
    before = snapshot(course)
    assert run() == run(check=True) == 0
    assert snapshot(course) == before
    assert {name for name in edition.given_out() if name.endswith(".ipynb")} == {GENERATED}


def test_a_marked_answer_in_markdown_reaches_no_generated_file(course):
    answer = "Why?\n### BEGIN SOLUTION\n| **SECRET** | ![](attachment:a.png) |\n### END SOLUTION"
    change(course / SOLVED, "key-terms", source=answer, attachments={"a.png": {"image/png": "SECRET=="}})
    run()
    assert sources(course / GENERATED)["key-terms"] == f"Why?\n{conversion.TEXT_STUB}"
    assert [name for name, data in edition.given_out().items() if b"SECRET" in data] == []


def test_an_exercise_that_was_cut_and_pasted_keeps_the_ids_of_its_cells(course):
    for name in ("x-00-1", "check-00-1"):
        duplicate(course / SOLVED, name)
        delete(course / SOLVED, name)
    assert release.outdated() == {}


def test_a_deleted_exercise_is_recorded_until_it_is_restored(course, capsys):
    before = snapshot(course)
    delete(course / SOLVED, *SECOND_EXERCISE)
    run()
    assert omissions.read(course).deleted == {"00.2"}
    assert "limits-00-2" in capsys.readouterr().out
    (course / SOLVED).write_bytes(before[course / SOLVED])
    run()
    assert snapshot(course) == before


@pytest.mark.parametrize("lesson", catalogue.lessons(), ids=lambda lesson: lesson.number)
def test_deleting_any_exercise_is_refused_or_leaves_the_other_answers_as_they_were(lesson, monkeypatch):
    path = catalogue.solved_notebook(lesson)
    cells = conversion.shared_cells(path)
    complete = Pristine.of(lesson)
    submissions = [complete.cells, notebooks.read(path.read_bytes())[0]]
    before = [{one.exercise: one.parts for one in complete.assemble(submitted)} for submitted in submissions]
    for exercise in lesson.exercises:
        ids = {complete.checks[exercise.id].id, "" if lesson.project_file else complete.answers[exercise.id].id}
        kept = [cell for cell in cells if cell["id"] not in ids and not conversion.states(cell, exercise.id)]
        if len(lesson.exercises) == 1 or (lesson.project_file and exercise != lesson.exercises[-1]):
            with pytest.raises(LearnerError, match=r"no exercise left|builds on it"):
                structure.deleted_exercises(lesson, kept, path)
            continue
        assert structure.deleted_exercises(lesson, kept, path) == {exercise.id}
        remaining = [cell for cell in complete.cells if cell.id not in ids]
        with pytest.raises(LearnerError, match="edited after the last release"):
            Pristine.of_cells(lesson, remaining)
        omitted = omissions.Omissions(deleted=frozenset([exercise.id]))
        monkeypatch.setattr(omissions, "current", lambda omitted=omitted: omitted)
        for submitted, parts in zip(submissions, before, strict=True):
            after = {one.exercise: one.parts for one in Pristine.of_cells(lesson, remaining).assemble(submitted)}
            assert after == {name: code for name, code in parts.items() if name != exercise.id}


@pytest.mark.parametrize("text", ["[assignments", "", '[assignments.a]\nexercises = ["00.9"]'])
def test_a_wrong_term_file_is_refused_by_name(tmp_path, text):
    (tmp_path / "term.toml").write_text(text)
    with pytest.raises(LearnerError, match=r"/term\.toml (cannot be read|assigns 00\.9)"):
        term.read(tmp_path / "term.toml")


def test_a_term_that_lists_a_deleted_exercise_is_told_so(tmp_path, monkeypatch):
    omitted = omissions.Omissions(deleted=frozenset(["00.2"]))
    lessons = {"00": omitted.applied_to(catalogue.lesson("00"))}
    monkeypatch.setattr(omissions, "current", lambda: omitted)
    (tmp_path / "term.toml").write_text('[assignments.a]\nexercises = ["00.1", "00.2"]')
    with pytest.raises(LearnerError, match=r"00\.2, which was deleted"):
        PolicyFile(tmp_path).policy(lessons)


def test_advice_on_an_unassigned_exercise_still_reads_its_lesson(monkeypatch):
    shortened = omissions.Omissions(unassigned=frozenset(["00.2"])).applied_to(catalogue.lesson("00"))
    monkeypatch.setattr(catalogue, "lessons", lambda: (shortened,))
    assert vocabulary._read.__wrapped__("00.2").required


TOUR = "tour/1_why_distributed_systems.ipynb"


@pytest.fixture
def solved_tour(course):
    (course / "solutions/tour").mkdir()
    return shutil.copy(catalogue.SOLUTIONS / TOUR, course / "solutions" / TOUR)


def test_the_tour_is_generated_with_its_links_and_an_answer_in_it_is_backed_up(course, solved_tour):
    generated = course / "lessons" / TOUR
    append(solved_tour, text_cell("links", "![a](../../lessons/images/a.svg) [b](../02_grpc.ipynb)"))
    assert run(check=True) == 1
    run()
    assert sources(generated)["links"] == "![a](../images/a.svg) [b](../02_grpc.ipynb)"
    change(solved_tour, "links", source="Reworded")
    run()
    assert not (course / "backups").exists()

    change(generated, "x-T-1", source="mine = 1")
    run()
    [backup] = course.glob(f"backups/*/lessons/{TOUR}")
    assert sources(backup)["x-T-1"] == "mine = 1"
    assert run(check=True) == 0
    change(generated, "links", source="Edited in the wrong folder")
    assert str(solved_tour) in refusal(course)


@pytest.mark.parametrize(
    ("message", "edit"),
    [
        ("has lost its task", lambda path: delete(path, "x-T-1", "check-T-1")),
        ("does not mark its solution", lambda path: change(path, "x-T-1", source="answer = 1")),
        ("no lesson has that name", BREAKING_EDITS["no lesson has that name"]),
    ],
)
def test_an_edit_that_breaks_the_tour_is_refused(course, solved_tour, message, edit):
    edit(solved_tour)
    assert message in refusal(course)
