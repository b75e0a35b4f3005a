"""An exercise that was added later never gives an earlier notebook a final 0, and deleting one earns no waiver."""

import dataclasses
import json
import random

import pytest

from labsupport.documents import additions, versions
from labsupport.lessons import catalogue
from labsupport.submissions import editions, notebooks
from labsupport.submissions.assemble import Pristine
from tests.releases.stored import all_notebooks

LESSONS = {lesson.notebook: lesson for lesson in catalogue.lessons()}


def solved(lesson):
    return json.loads(catalogue.solved_notebook(lesson).read_text("utf-8"))


def treatment(pristine, notebook, exercise):
    """Return "waived", "review" or "counts"."""
    document = notebooks.parse(json.dumps(notebook).encode())
    cells = pristine.recognized(document.cells)
    [answer] = pristine.only([exercise]).assemble(cells)
    found = editions.with_waiver(answer, pristine, cells, document.texts)
    return "waived" if found.is_waived else "counts" if found == answer else "review"


def with_new_exercise(lesson):
    """Return the lesson with one more exercise, and its notebook. A project gets a milestone without an answer cell."""
    exercise = dataclasses.replace(lesson.exercises[0], id=f"{lesson.number}.9")
    new = [("markdown", "task-new", [], "A new exercise")]
    if not lesson.project_file:
        exercise = dataclasses.replace(exercise, takes=("added",))
        new.append(("code", "x-new", ["exercise"], "def added(): ..."))
    new.append(("code", "check-new", ["check"], exercise.call))
    notebook = solved(lesson)
    for kind, name, tags, source in new:
        notebook["cells"].append({"cell_type": kind, "id": name, "metadata": {"tags": tags}, "source": source})
    lesson = dataclasses.replace(lesson, exercises=(*lesson.exercises, exercise))
    return Pristine.of_cells(lesson, notebooks.read(json.dumps(notebook).encode())[0]), notebook


def without(notebook, names):
    return notebook | {"cells": [cell for cell in notebook["cells"] if cell["id"] not in names]}


@pytest.mark.parametrize("name", ["00_start_here", "04_nats", "17_raft_project"])
def test_a_new_exercise_spares_the_notebooks_of_every_release(name):
    lesson = LESSONS[name]
    pristine, _ = with_new_exercise(lesson)
    released = [json.loads(path.read_bytes()) for path in all_notebooks() if path.stem == name]
    found = [treatment(pristine, one, f"{lesson.number}.9") for one in (*released, solved(lesson))]
    assert "counts" not in found and "waived" in found


def test_only_a_cell_of_the_earlier_version_earns_a_waiver(monkeypatch):
    lesson = LESSONS["00_start_here"]
    pristine, new = with_new_exercise(lesson)
    new["cells"][0]["source"] = "# A title that mentions the new exercise"
    known = {}
    for notebook in (solved(lesson), new):
        versions.add(known, {"a.ipynb": json.dumps(notebook).encode()})
    recorded = [*additions.editions_of(lesson.notebook), *known["a.ipynb"].values()]
    monkeypatch.setattr(editions, "_editions_of", lambda name: recorded)
    assert treatment(pristine, solved(lesson), "00.9") == "waived"
    assert treatment(pristine, without(new, ["x-new", "check-new"]), "00.9") == "counts"
    assert treatment(pristine, without(new, ["x-00-2", "check-00-2"]), "00.2") == "counts"
    rng = random.Random(1)
    names = [cell["id"] for cell in new["cells"]]
    for _ in range(20):
        deleted = ["task-new", "x-new", "check-new", *rng.sample(names, rng.randrange(len(names)))]
        assert treatment(pristine, without(new, deleted), "00.9") == "review"


def test_every_exercise_that_a_release_lacked_is_waived_in_its_notebook():
    found = {}
    for path in all_notebooks():
        if lesson := LESSONS.get(path.stem):
            text = path.read_text("utf-8")
            for exercise in (one.id for one in lesson.exercises if f'\\"{one.id}\\"' not in text):
                found[path.parent.name, exercise] = treatment(Pristine.of(lesson), json.loads(text), exercise)
    assert ("6e69fdb", "12.3") in found and set(found.values()) == {"waived"}
