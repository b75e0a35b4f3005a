"""Decisions and marks stay with their learner, and the instructor's mark counts like an earned one."""

from __future__ import annotations

import pytest

from labsupport.errors import LearnerError
from tests.grading.downloads import PARTLY, RIGHT, RIGHT_SECOND, notebook
from tests.grading.test_term import ANN, BOB, BOB_LATE, CLASS, DAILY

CANVAS = "Student,ID,SIS Login ID,00 Start here (5)\nPoints Possible,,,5\n"
USERS = "learner,username\nAnn Ames,u101\n"


def attempt(user, day=9, name="a"):
    """Return a name from Blackboard. In `DAILY`, the deadline is on day 10."""
    return f"Lab_{user}_attempt_2020-01-{day:02}-09-00-00_{name}.ipynb"


def test_a_new_surname_keeps_a_deduction(grade):
    grade({"colecy_3_9_a.ipynb": RIGHT}, listed=f'{CANVAS}"Cole, Cy",3,c,', lines='"Cole, Cy",00,-3')
    done = grade(listed=f'{CANVAS}"Marsh, Cy",3,m,2')
    assert (done.points, done.status, done.results.changes) == ({"Marsh, Cy": 2}, 0, ())


def test_one_learner_leaves_and_another_joins(grade):
    grade({attempt("u101"): RIGHT, attempt("u102"): PARTLY}, listed=f"{USERS}Bob Bell,u102")
    done = grade(listed=f"{USERS}Flo Fay,u106")
    assert (done.points, done.status) == ({"Ann Ames": 5, "Bob Bell": 3, "Flo Fay": 0}, 0)
    assert "get 0 for 00 unless you excuse them: Flo Fay" in done.printed


@pytest.mark.parametrize("later", ["", "Bob Marsh,u102", "Bob Bell,u102\nBob Bell,u777", "Bob Bell,u777"])
def test_a_group_and_a_decision_survive_leaving_renaming_and_a_namesake(later, grade):
    policy = "groups = [['Ann Ames', 'Bob Bell']]"
    grade({attempt("u101"): RIGHT}, listed=f"{USERS}Bob Bell,u102", policy=policy, lines="Bob Bell,00,-1")
    for done in (grade(listed=USERS + later), grade()):
        marks = {one.listed[0].aliases[0]: one.points for one in done.results.learners}
        assert (marks["u102"], marks.get("u777", 0), done.status) == (4, 0, 0)
        assert all(change.is_new for change in done.results.changes)


def test_another_section_leaves_zeros_and_excuses_alone(grade):
    grade({ANN: RIGHT}, listed=f"{CANVAS}ann,1,a,\ncyd,3,c,\neve,5,e,EX")
    done = grade({BOB: PARTLY}, listed=f"{CANVAS}bob,2,b,\ndan,4,d,")
    assert done.canvas() == {"2": "3.00", "4": "0.00"}
    assert done.column() == {"ann": "5", "bob": "3", "cyd": "0", "dan": "0", "eve": "EX"}
    assert {name for name, mark in grade({BOB: RIGHT_SECOND}).column("lesson 01").items() if mark} == {"bob", "dan"}
    first_section = f"{CANVAS}ann,1,a,5\ncyd,3,c,0\neve,5,e,EX"
    assert grade({"cyd_3_20_a.ipynb": RIGHT}, listed=first_section).canvas() == {"3": "5.00"}


def test_another_section_leaves_an_undecided_zero_alone(grade):
    grade({"ann/a.ipynb": RIGHT, "laptop/a.ipynb": PARTLY}, listed="learner,id\nann,1\ncyd,3\neve,5")
    assert grade({"bob/a.ipynb": RIGHT}, listed="learner,id\nbob,2").column()["cyd"] == ""
    assert grade(lines="laptop,,,,,eve").points == {"ann": 5, "bob": 5, "cyd": 0, "eve": 3}


@pytest.mark.parametrize("first", ["xia\nyan", "ann\nbbo"])
def test_a_corrected_class_list_leaves_no_undecided_zero(first, grade):
    grade({"ann/a.ipynb": RIGHT, "bob/a.ipynb": PARTLY}, listed=f"learner\n{first}")
    assert grade(listed=CLASS).column() == {"ann": "5", "bob": "3"}


@pytest.mark.parametrize("mark", [0, 1])
def test_partial_credit_does_not_cap_a_corrected_version(mark, grade):
    grade({attempt("bob"): PARTLY, attempt("bob", 15): RIGHT}, policy=DAILY)
    line = f"bob,00.1,,,,,,,{mark}"
    assert grade(lines=line).points == {"bob": 3 + mark}
    assert grade(lines=f"{line}\nbob,00,,,,,5 days").points == grade().points == {"bob": 5}


def test_the_zeros_from_a_wrong_class_list_can_be_removed(grade, tmp_path):
    wrong = tmp_path / "wrong.csv"
    wrong.write_text("learner,id\nxia,1\nyan,2")
    grade({"ann/a.ipynb": RIGHT}, listed=CLASS)
    grade(None, "--class", str(wrong))
    assert grade(None, "--remove", "xia", listed=CLASS).points == {"ann": 5, "bob": 0, "yan": 0}
    grade(None, "--remove", str(wrong))
    assert grade().points == {"ann": 5, "bob": 0}


def test_a_new_name_without_an_id_gets_no_final_zero(grade):
    grade({"Cy Cole/a.ipynb": RIGHT}, listed="learner\nCy Cole", lines="Cy Cole,00,-1")
    assert grade(listed="learner\nCy Marsh").column() == {"Cy Cole": "4", "Cy Marsh": ""}
    assert grade(lines="Cy Cole,00,-1\nCy Cole,,,,,Cy Marsh").column() == {"Cy Marsh": "4"}


def test_a_corrected_username_keeps_the_work_and_the_decisions(grade):
    grade({"Cy Cole/a.ipynb": RIGHT}, listed=f"{USERS}Cy Cole,ccoel", lines="Cy Cole,00,-1")
    for done in (grade(listed=f"{USERS}Cy Cole,ccole"), grade()):
        assert (done.points, done.status, done.results.changes) == ({"Ann Ames": 0, "Cy Cole": 4}, 0, ())


@pytest.mark.parametrize(("day", "points"), [(9, 5), (15, 2.5), (18, 0)])
def test_a_mark_for_an_exercise_counts_like_earned_points(day, points, grade):
    files = {attempt("ann", day): RIGHT, attempt("bob", day): PARTLY}
    done = grade(files, policy=f"cutoff = '7 days'\n{DAILY}", lines="bob,00.1,,,on appeal,,,,2")
    assert done.points == {"ann": points, "bob": points}
    assert "on appeal" in (done.out / "learners" / "bob.html").read_text("utf-8")


def test_a_mark_belongs_to_the_version_that_the_instructor_saw(grade):
    grade({BOB: PARTLY, BOB_LATE: RIGHT}, "--late-percent", "20")
    for _ in range(2):
        assert grade(lines="bob,00.1,,,,,,,1.5").points == {"bob": 3.6}
    assert "from 2 to 1.5. The answer in v3 is different" in grade({BOB: notebook(first_answer="REWRITTEN")}).printed
    assert grade(None, "--reconfirm", "bob").points == {"bob": 4.5}


@pytest.mark.parametrize("points", ["0", "-1"])
def test_a_comment_beside_points_stays_with_its_answer(points, grade):
    grade({attempt("bob", 8): PARTLY}, policy=DAILY, lines=f"bob,00.1,{points},,Off by one.")
    [paper] = grade({attempt("bob", 9): RIGHT}).results.learners[0].papers
    assert paper.comments == ["00.1: On your version of 8 January: Off by one."]


def test_a_changed_value_does_not_move_a_line_to_other_work(grade):
    grade({BOB: PARTLY}, lines="bob,00.1,,,,,,,1")
    grade({BOB: RIGHT})
    assert grade(lines="bob,00.1,,,,,,,0").points == {"bob": 5}


@pytest.mark.parametrize(
    ("lines", "message"),
    [
        ("bob,00.1,,,,,,,3", "from 0 to 2"),
        ("bob,,,,,,,,3", "one exercise or one assignment"),
        ("bob,00,,,,,,,-1", "not a mark"),
        ("bob,00.1,1,,,,,,1", "both points and a mark"),
        ("bob,00.1,,,,,,,1\n2,00.1,,,,,,,2", "one learner"),
        ("bob,00,,,,,,,,yes", "the mark to export"),
    ],
)
def test_a_contradictory_mark_is_refused(lines, message, grade):
    with pytest.raises(LearnerError, match=message):
        grade({BOB: RIGHT}, lines=lines)


def test_points_under_two_names_of_one_learner_need_review(grade):
    done = grade({BOB: PARTLY}, lines="bob,00.1,1\n2,00.1,1")
    assert (done.points, done.status) == ({"bob": 5}, 1)


def test_a_line_chooses_one_row_once(grade):
    grade({BOB_LATE: RIGHT})
    typed = f"{CANVAS}bob,2,b,1"
    done = grade(None, "--late-percent", "20", lines="bob,00,,,,,,,,3", listed=typed)
    assert (done.canvas(), done.column(), done.status) == ({}, {"bob": "4"}, 1)
    assert grade(lines="bob,00,,,,,,,,4", listed=typed).canvas() == {"2": "4.00"}
    assert grade(listed=f"{CANVAS}bob,2,b,4.5").canvas() == {}


@pytest.mark.parametrize("seen", ["", "1"])
def test_a_deduction_does_not_overwrite_a_mark_that_reached_the_lms_later(grade, seen):
    grade({BOB: RIGHT}, listed=f"{CANVAS}bob,2,b,{seen}")
    typed = f"{CANVAS}bob,2,b,4.5"
    for done in (grade(lines="bob,00,-1", listed=typed), grade(listed=typed)):
        assert (done.canvas(), done.status) == ({}, 1)
    assert grade(None, "--accept", listed=typed).canvas() == {"2": "4.00"}
