"""A diagnosis needs evidence of its cause: another fault with the same symptom gets the symptom alone."""

import json

import pytest

from labsupport.checks.answer import Answer
from labsupport.lessons import catalogue
from labsupport.view.cards import VerdictCard
from tests.checks.look_alikes import LOOK_ALIKES
from tests.checks.own_exercises import once_known
from tests.lessons.edited_solution import full_source
from tests.lessons.tour_answers import source_of
from tests.releases.stored import notebook_of
from tests.support import judging

RELEASE = "e0ac5953"
judge = judging.judge


def faulty_source(row, design):
    if design:
        return full_source(design) + row.fault
    if row.exercise.startswith("T."):
        return source_of(row.exercise, row.fault)
    cells = json.loads(notebook_of(RELEASE, row.exercise[:2]))["cells"]
    source = next("".join(cell["source"]) for cell in cells if cell["id"] == f"x-{row.exercise.replace('.', '-')}")
    for old, new in row.fault.items():
        assert old in source
        source = source.replace(old, new)
    return source


def cases():
    for row in LOOK_ALIKES:
        marks = [pytest.mark.xdist_group(row.exercise), *[pytest.mark.long] * (not row.is_quick)]
        designs = sorted(judging.TESTS.glob(f"exercises/{row.exercise}/right/*.py"))
        for design in designs if isinstance(row.fault, str) else [None]:
            name = f"{row.exercise}-{row.resembles}-{design.stem if design else 'reference'}"
            yield pytest.param(row, design, id=name, marks=marks)


@pytest.mark.parametrize(("row", "design"), list(cases()))
def test_an_answer_is_not_advised_to_do_what_it_already_does(row, design, judge, tmp_path):
    exercise = catalogue.find(row.exercise)
    path = tmp_path / "answer.py"
    path.write_text(faulty_source(row, design), "utf-8")
    verdict = once_known(lambda: judge.verdict(exercise, Answer.from_file(exercise.takes, path), seed=1))
    assert verdict.misconception == "", VerdictCard(verdict).text()
    assert judging.is_right(verdict, "") and row.symptom in verdict.summary, VerdictCard(verdict).text()


def test_the_tour_and_each_lessons_first_exercise_on_real_servers_have_a_look_alike():
    real = [[one for one in lesson.exercises if one._is_recorded] for lesson in catalogue.lessons()]
    firsts = [exercises[0] for exercises in (*real, *(stop.exercises for stop in catalogue.TOUR)) if exercises]
    assert {row.exercise for row in LOOK_ALIKES} >= {exercise.id for exercise in firsts}
    assert [row for row in LOOK_ALIKES if row.resembles not in catalogue.find(row.exercise).misconceptions] == []
