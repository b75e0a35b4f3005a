"""Readable work settles an earlier wrong file, unless that file might have earned more."""

import pytest

from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, SECOND, notebook, zipped

POLICY = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.week]\ndue = "2024-03-10"\nexercises = {}\n'
WITHOUT_ANSWER = {"a.ipynb": notebook("tour/6_work_queues.ipynb"), "empty.ipynb": b"", SECOND: RIGHT_SECOND}
OTHER_FORMATS = {"work.pdf": b"%PDF", "work.zip": zipped({"work.pdf": b"%PDF"})}
FILES = WITHOUT_ANSWER | OTHER_FORMATS | {"truncated.ipynb": RIGHT[:-30]}


@pytest.mark.parametrize("name", FILES)
@pytest.mark.parametrize(
    ("day", "settled"), [("04", {}), ("06", WITHOUT_ANSWER | OTHER_FORMATS), ("12", WITHOUT_ANSWER)]
)
def test_only_a_later_submission_settles_a_file(grade, name, day, settled):
    flags = ("--assignment", "week", "--submitted")
    assert not grade({f"ada/{name}": FILES[name]}, *flags, "2024-03-05", policy=POLICY.format(["00"])).points
    run = grade({f"ada/{FIRST}": PARTLY}, *flags, f"2024-03-{day}")
    assert ("ada" in run.points) == (name in settled)
    assert (name in run.printed) == (name not in settled)


@pytest.mark.parametrize(("name", "points"), [("empty.ipynb", {"ada": 3}), (SECOND, {})])
def test_one_lesson_settles_a_file_of_the_week_unless_that_is_named_after_the_other(grade, name, points):
    grade({f"ada/{name}": b""}, "--assignment", "week", policy=POLICY.format(["00", "01"]))
    assert grade({f"ada/{FIRST}": PARTLY}, "--assignment", "week").points == points


def test_a_file_of_no_known_assignment_is_settled_too(grade):
    grade({f"ada/{FIRST}": RIGHT, f"bo/{FIRST}": RIGHT})
    grade({f"bo/{SECOND}": RIGHT_SECOND})
    assert "ada" not in grade({"ada/empty.ipynb": b""}).points
    assert "ada" in grade({f"ada/{SECOND}": notebook(SECOND, "WRONG_ANSWER")}).points
