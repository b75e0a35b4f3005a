"""An instructor makes generated edits during a term. No text is lost, and all commands agree on the result."""

from __future__ import annotations

import json
import random
import re
import subprocess
import sys
import uuid
import zipfile

import pytest

from labsupport.documents import conversion
from labsupport.lessons import catalogue
from labsupport.notebook import record
from tests.publish.editing import cells_of, change, delete, text_cell
from tests.support import given
from tests.support.consent import consenting
from tests.workspace.editions import sources

LESSONS = [catalogue.lesson("00"), catalogue.lesson("01")]
SECRET = "OnlyForInstructors"


def run(folder, *words, status=0, module="labsupport"):
    command = [sys.executable, "-m", module, *consenting(words)]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True)
    assert done.returncode == status, done.stdout + done.stderr
    return done.stderr if status else done.stdout


def edit_text(path, rng):
    """Reword, add, copy, hide and delete Markdown cells, and return the new phrases that learners must get."""
    phrases = []
    with cells_of(path) as cells:
        prose = [cell for cell in cells if cell["cell_type"] == "markdown" and "# Exercise" not in cell["source"]]
        kinds = ["reword", "add", "copy", "question", "hide", "delete"] * 2
        for kind, cell in zip(kinds, rng.sample(prose, len(kinds)), strict=True):
            new_id = str(uuid.UUID(int=rng.getrandbits(128)))
            phrase = f"Our words {new_id}"
            position = rng.randrange(len(cells))
            if kind == "reword":
                cell["source"] += phrase
            elif kind == "add":
                cells.insert(position, text_cell(new_id, phrase))
            elif kind == "question":
                cells.insert(position, text_cell(new_id, f"{phrase}\n{catalogue.BEGIN}\n{SECRET}\n{catalogue.END}"))
            elif kind == "copy":
                cells.insert(position, cell | {"id": new_id})
            elif kind == "hide":
                cell.update(text_cell(cell["id"], SECRET, "instructor-only"))
            else:
                cells.remove(cell)
            if kind in ("add", "question") or (kind == "reword" and conversion.is_for_learners(cell)):
                phrases.append(phrase)
    return phrases


def work_in(path, lesson, rng):
    """Answer every exercise, write notes into other cells, and return all that was typed."""
    typed = []
    for exercise in lesson.exercises:
        typed.append(catalogue.solution_of(exercise))
        change(path, f"x-{exercise.id.replace('.', '-')}", source=typed[-1])
    with cells_of(path) as cells:
        for cell in rng.sample([cell for cell in cells if cell["cell_type"] == "markdown"], 20):
            typed.append(f"My note {rng.random()}")
            cell["source"] += typed[-1]
    return typed


def delete_exercise(clone, lesson, exercise):
    """Delete an exercise, and then each cell that `release` reports as needing it."""
    path = clone / "solutions" / f"{lesson.notebook}.ipynb"
    name = exercise.id.replace(".", "-")
    statement = [cell["id"] for cell in conversion.shared_cells(path) if conversion.states(cell, exercise.id)]
    delete(path, f"x-{name}", f"check-{name}", *statement)
    command = [sys.executable, "-m", "labsupport", "release"]
    while (done := subprocess.run(command, cwd=clone, capture_output=True, text=True)).returncode:
        dependents = re.findall(r"^  the cell (\S+)", done.stderr, re.MULTILINE)
        assert dependents, done.stderr
        delete(path, *dependents)


def write_term(path, work):
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"[assignments.week-1]\nexercises = {json.dumps(work)}\n")


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in range(1, 6))])
def test_an_adapted_course_loses_no_text_and_no_other_mark(tmp_path, monkeypatch, seed):
    monkeypatch.setenv(record.ENVIRONMENT, str(tmp_path / "progress.jsonl"))
    rng = random.Random(seed)
    # This instructor has deleted the lessons after 02, and the term withholds that one.
    later = [f"{folder}/{lesson.notebook}" for lesson in catalogue.lessons()[3:] for folder in ("lessons", "solutions")]
    clone = given.copy_course(tmp_path / "clone", "tests/", *later)
    term = tmp_path / "results" / "term.toml"
    hand_out = ("release", "--for-learners", tmp_path / "course")
    write_term(term, ["00", "01"])
    run(clone, *hand_out, "--term", term)

    with zipfile.ZipFile(tmp_path / "course.zip") as archive:
        archive.extractall(tmp_path / "home")
    learner = tmp_path / "home" / "course"
    notebooks = {lesson.number: learner / "lessons" / f"{lesson.notebook}.ipynb" for lesson in LESSONS}
    typed = [text for lesson in LESSONS for text in work_in(notebooks[lesson.number], lesson, rng)]
    for name in ("ada", "grace"):  # Ada submits before the update, and Grace after it.
        (tmp_path / "class" / name).mkdir(parents=True)
    run(learner, "pack", "00", "01", "--out", tmp_path / "class" / "ada")

    for lesson in LESSONS:
        typed += edit_text(clone / "solutions" / f"{lesson.notebook}.ipynb", rng)
    shortened, other = rng.sample(LESSONS, 2)
    deleted = rng.choice(shortened.exercises)
    unassigned = rng.choice(other.exercises)
    delete_exercise(clone, shortened, deleted)
    write_term(term, [shortened.number, *(one.id for one in other.exercises if one != unassigned)])
    run(clone, *hand_out, "--term", term)
    assert "up to date" in run(clone, *hand_out, "--lessons", "01")  # The edition remembers its term.
    points = {one.id: one.points for each in LESSONS for one in each.exercises if one not in (deleted, unassigned)}

    run(learner, "update", tmp_path / "course.zip")
    text = "\n".join(source for path in notebooks.values() for source in sources(path).values())
    assert [phrase for phrase in typed if phrase not in text] == []
    assert f"Exercise {unassigned.id} is not assigned" in text
    assert f"check-{deleted.id.replace('.', '-')}" not in sources(notebooks[shortened.number])
    assert [path for path in learner.rglob("*") if path.is_file() and SECRET.encode() in path.read_bytes()] == []

    standing = json.loads(run(learner, "progress", "--json"))
    in_term_order = [one.id for lesson in (shortened, other) for one in lesson.exercises if one.id in points]
    assert [one["id"] for lesson in standing["lessons"] for one in lesson["exercises"]] == in_term_order
    collected = run(learner, "lessons", "--collect-only", "-q", module="pytest")
    assert re.findall(r"test_exercise\[(.+)\]", collected) == [*(f"tour-T.{n}" for n in range(1, 8)), *points]
    packed = run(learner, "pack", "00", "01", "--out", tmp_path / "class" / "grace")
    assert re.findall(r"^  (\d\d\.\d) ", packed, re.MULTILINE) == list(points)
    (term.parent / "changes.csv").write_text(f"learner,exercise,mark\nada,{deleted.id},1\n")  # This has no effect now.
    graded = json.loads(run(clone, "grade", tmp_path / "class", "--out", term.parent, "--json", "--jobs", 1))
    assert graded["problems"] == [f"No assignment in term.toml includes {unassigned.id}."]
    papers = [paper for one in graded["learners"] for paper in one["lessons"]]
    assert [{one["id"]: one["points"] for one in paper["exercises"]} for paper in papers] == [points] * 2
