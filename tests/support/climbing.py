"""Find the steps from an exercise's starter to its reference.

The model-written file tests/exercises/12.1/steps/2.py is the exercise cell of a learner who has just finished stage 2.
The starter and the reference come from the solved notebook.
"""

from __future__ import annotations

import json

from labsupport.documents import conversion
from labsupport.lessons import catalogue
from labsupport.submissions.assemble import Pristine
from tests.support.exercise_folders import FOLDERS, answer_path, expected
from tests.support.judging import answer_in

EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]
STAGED = [exercise for exercise in EXERCISES if exercise._staircase]
WALKED = [exercise for exercise in STAGED if exercise.id < "15" or (FOLDERS / exercise.id / "steps/1.py").is_file()]


def _notebook_and_cell(exercise):
    lesson = catalogue.lesson(exercise.id[:2])
    notebook = json.loads(catalogue.solved_notebook(lesson).read_bytes())
    name = Pristine.of(lesson).answers[exercise.id].id
    return notebook, next(cell for cell in notebook["cells"] if cell["id"] == name)


def steps(exercise):
    """Return the exercise cell after each stage, from the starter to the reference."""
    _, cell = _notebook_and_cell(exercise)
    between = sorted((FOLDERS / exercise.id / "steps").glob("*.py"), key=lambda path: int(path.stem))
    return [conversion.learners_source(cell), *(path.read_text("utf-8") for path in between), "".join(cell["source"])]


def answer_with(exercise, source):
    """Return the answer of the solved notebook whose exercise cell has been replaced by `source`."""
    notebook, cell = _notebook_and_cell(exercise)
    cell["source"] = f"{source}\nis_edited = True\n"  # The grader runs no untouched cell.
    return answer_in(json.dumps(notebook).encode(), exercise)


def named_mistakes(exercise):
    """Return the table `[credit]` of an exercise's expected.toml."""
    return expected(exercise.id)["credit"]


def wrong_answer(exercise, name):
    return answer_path("wrong", f"{exercise.id}/{name}")


def central_mistakes(exercise):
    """Return the paths of the stored answers that make a staged exercise's central mistakes."""
    names = named_mistakes(exercise)
    return [wrong_answer(exercise, name) for name in (names["central"], *names.get("also_central", ()))]
