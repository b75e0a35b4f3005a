"""`points` in term.toml sets an assignment's maximum, and changes no learner's share of it."""

import json
import random
import re

import pytest

from labsupport.errors import LearnerError
from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, SECOND, UNJUDGED
from tests.grading.review.serving import Review

pytestmark = pytest.mark.usefixtures("small_course")
FILES = {f"ann/{FIRST}": RIGHT, f"bob/{FIRST}": PARTLY}
HUNDRED = "[assignments.00]\npoints = 100\n"


def gradebook(maximum=100, ann="", bob=""):
    return f"Student,ID,SIS Login ID,00 Start here (7)\nPoints Possible,,,{maximum}\nann,1,ann,{ann}\nbob,2,bob,{bob}\n"


@pytest.mark.parametrize("policy", [HUNDRED, "points = 100\n"])
def test_every_report_has_the_maximum(grade, policy):
    done = grade(FILES, policy=policy)
    assert done.status == 0 and "60 of 100" in done.printed
    assert done.column() == done.column("points") == {"ann": "100", "bob": "60"}
    assert done.column("of") == {"ann": "100", "bob": "100"}
    [lesson] = json.loads((done.out / "grades.json").read_text())["learners"][1]["lessons"]
    assert (lesson["points"], lesson["of"]) == (60, 100)
    page = (done.out / "learners" / "bob.html").read_text("utf-8")
    assert "60 of 100 points" in page and "3 of 5, which is scaled to 60 of 100" in page
    assert "60 of 100" in (done.out / "index.html").read_text("utf-8")


def test_the_tables_for_both_systems_have_the_maximum(grade):
    done = grade(FILES, policy=HUNDRED, listed="Identifier,Full name\nParticipant 1,ann\nParticipant 2,bob")
    assert [row[2:4] for row in done.rows("moodle_00.csv")[1:]] == [["100.00", "100.00"], ["60.00", "100.00"]]
    done = grade(None, "--repeat", listed=gradebook())
    assert done.canvas() == {"1": "100.00", "2": "60.00"}
    assert float(done.rows("canvas_00.csv")[1][-1]) == 100


@pytest.mark.parametrize(("maximum", "partly"), [(7.5, 4.5), (33.33, 20), (100.0, 60)])
def test_the_advice_to_use_the_maximum_of_the_lms_works(grade, maximum, partly):
    listed = f"Student,ID,SIS Login ID,Week (7)\nPoints Possible,,,{maximum}\nann,1,ann,\nbob,2,bob,\n"
    policy = '[assignments.00]\ncanvas_column = "Week"\n'
    setting = re.search(r"set (points = \S+)", grade(FILES, policy=policy, listed=listed).printed)[1]
    done = grade(policy=policy + setting, listed=listed)
    assert (done.status, done.canvas()) == (0, {"1": f"{maximum:.2f}", "2": f"{partly:.2f}"})
    assert f"{partly} of {maximum:g} points" in (done.out / "learners" / "bob_2.html").read_text("utf-8")


def test_fractional_maxima_add_up_without_rounding_errors(grade):
    policy = "[assignments.00]\npoints = 1.1\n[assignments.01]\npoints = 2.2\n"
    done = grade({f"ann/{FIRST}": RIGHT, f"ann/{SECOND}": RIGHT_SECOND}, policy=policy)
    assert done.column("points") == done.column("of") == {"ann": "3.3"}


def test_the_review_shows_the_maximum_and_takes_marks_in_the_exercises_points(grade):
    review = Review(grade({f"ann/{FIRST}": UNJUDGED}, policy=HUNDRED).out)
    review.decide("ann", {"mark-00.1 v1": "1"})
    page = review.page("mark", learner="ann", assignment="00")
    assert "80 of 100" in page and "is worth 20 of 100" in page
    assert grade().column() == {"ann": "80"}


@pytest.mark.parametrize("seed", range(4))
def test_a_new_maximum_keeps_each_share_and_the_meaning_of_each_line(grade, seed):
    rng = random.Random(seed)
    lessons = ["00", "01"] if seed % 2 else ["00"]
    policy = f"late_percent = {rng.randint(1, 40)}\n[assignments.week]\nexercises = {lessons}\n"
    kinds = ["00.1,,,,,,,0.7", "00.2,EX", "week,-1", "week,,yes", "00.1,0.5", ",0.25"]
    names = ["ann", "bob", "cy", "di"]
    lines = {(name, kind.partition(",")[0]): f"{name},{kind}\n" for name in names for kind in rng.sample(kinds, 3)}
    files = {f"{name}/{FIRST}": PARTLY for name in names} | {f"ann/{SECOND}": RIGHT_SECOND}
    before = grade(files, "--assignment", "week", policy=policy, lines="".join(lines.values()))
    maximum = rng.randint(16, 200)
    after = grade(policy=f"{policy}points = {maximum}\n")
    assert after.status == 0
    for old, new in zip(before.results.learners, after.results.learners, strict=True):
        assert new.of == maximum
        assert new.points / maximum == pytest.approx(old.points / old.of, abs=0.003)
    assert all("points changed" in change.why for change in after.results.changes)
    assert grade(policy=policy + "# The maximum is the exercises' again.\n").results.learners[0].of == (
        before.results.learners[0].of
    )


def test_a_mark_that_falls_with_the_maximum_needs_a_choice(grade):
    grade(FILES, policy=HUNDRED, listed=gradebook())
    listed = gradebook(10, ann=100, bob=60)
    done = grade(policy=HUNDRED.replace("100", "10"), listed=listed)
    assert (done.canvas(), done.status) == ({}, 1)
    assert "60 of 100 -> 6 of 10: term.toml: points changed" in done.printed
    assert grade(lines="bob,00,,,,,,,,6\n", listed=listed).canvas() == {"2": "6.00"}


def test_a_kept_mark_from_the_lms_is_in_the_assignments_points(grade):
    out = grade(FILES, policy=HUNDRED).out
    Review(out).export(gradebook(ann=100, bob=87.33), {"bob": "keep"})
    done = grade()
    assert (done.status, done.points) == (0, {"ann": 100, "bob": 87.33})


def test_without_weights_the_maxima_weigh_the_total(grade):
    done = grade(
        {f"bob/{FIRST}": PARTLY, f"bob/{SECOND}": RIGHT_SECOND},
        policy="[assignments.00]\npoints = 30\n[assignments.01]",
    )
    assert done.column("term percent") == {"bob": "70.0"}


@pytest.mark.parametrize(
    ("policy", "advice"),
    [
        ('[points]\n"00.1" = 50', "such as points = 100"),
        ('[assignments.00]\npoints = {"00.1" = 50}', "such as points = 100"),
        ("[assignments.00]\npoints = 0", "from 1 to"),
        ("[assignments.00]\npoints = 6.667", "at most two decimals"),
        ("[assignments.homework]\npoints = 100", "must list lessons or exercises"),
        ('[assignments.00]\nmarks = "a.csv"\npoints = 100', "an assignment of its own"),
        ('points = 100\n[assignments.exam]\nmarks = "a.csv"', "points = 40"),
    ],
)
def test_a_refusal_names_a_setting_that_works(grade, policy, advice):
    with pytest.raises(LearnerError, match=advice):
        grade(policy=policy)
