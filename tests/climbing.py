"""Find the steps from an exercise's starter to its reference. ``python -m tests.climbing`` prints their sizes.

The model-written file steps/12.1/2.py is the exercise cell of a learner who has just finished stage 2. The starter and
the reference come from the solved notebook. For an exercise on real servers, credit.json names stored wrong answers:
the lesson's `central` mistake, and those that lack only some `hardening`.
"""

from __future__ import annotations

import collections
import itertools
import json
import statistics

from labsupport.grading.assembly.assemble import Pristine
from labsupport.lessons import catalogue
from labsupport.publish import conversion
from tests.judging import TESTS, answer_in

STEPS = TESTS / "steps"
EXERCISES = [exercise for lesson in catalogue.lessons() for exercise in lesson.exercises]
STAGED = [exercise for exercise in EXERCISES if exercise._staircase]
WALKED = [exercise for exercise in STAGED if exercise.id < "15" or (STEPS / exercise.id).is_dir()]


def _notebook_and_cell(exercise):
    lesson = catalogue.lesson(exercise.id[:2])
    notebook = json.loads(catalogue.solved_notebook(lesson).read_bytes())
    name = Pristine.of(lesson).answers[exercise.id].id
    return notebook, next(cell for cell in notebook["cells"] if cell["id"] == name)


def steps(exercise):
    """Return the exercise cell after each stage, from the starter to the reference."""
    _, cell = _notebook_and_cell(exercise)
    between = sorted((STEPS / exercise.id).glob("*.py"), key=lambda path: int(path.stem))
    return [conversion.learners_source(cell), *(path.read_text("utf-8") for path in between), "".join(cell["source"])]


def answer_with(exercise, source):
    """Return the answer of the solved notebook whose exercise cell has been replaced by `source`."""
    notebook, cell = _notebook_and_cell(exercise)
    cell["source"] = f"{source}\nis_edited = True\n"  # The grader runs no untouched cell.
    return answer_in(json.dumps(notebook).encode(), exercise)


def sizes(exercise):
    """Return the number of new or changed lines of code in each step. Moving or indenting a line does not count."""
    lines = [collections.Counter(map(str.strip, source.splitlines())) for source in steps(exercise)]
    added = [after - before for before, after in itertools.pairwise(lines)]
    return [sum(bool(line) and not line.startswith("#") for line in step.elements()) for step in added]


if __name__ == "__main__":
    found = {exercise.id: sizes(exercise) for exercise in WALKED}
    for name, counts in found.items():
        print(name, *counts)
    every = [count for counts in found.values() for count in counts]
    print(f"{len(every)} steps in {len(found)} exercises: median {statistics.median(every):g}, largest {max(every)}")
