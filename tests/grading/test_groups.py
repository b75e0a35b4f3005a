"""A table changes only what it has a column for, and a group's members get what they share."""

import pytest

from tests.grading.downloads import PARTLY, RIGHT, RIGHT_SECOND, notebook
from tests.grading.review.serving import Review
from tests.grading.test_term import DAILY, PAIR, WORKSHEET, moodle

pytestmark = pytest.mark.usefixtures("small_course")
TEAM = "teamalpha_1_11_work.ipynb"
ROSTER = (
    "name,canvas_user_id,user_id,login_id,sections,group_name\n"
    "ann,1,,u-ann,A,Team Alpha\nbob,2,,u-bob,A,Team Alpha\ncyd,3,,u-cyd,A,Team Beta\n"
)
GROUPS = "[assignments.00]\ngroups = true\n"
MEMBERS = WORKSHEET + "".join(
    f"Participant {number},{name},,Team A,,5,-,-\n" for number, name in enumerate(["ann", "bob", "cyd"], 1)
)


def gradebook(bob="", column="00 Start here (501)"):
    return f"Student,ID,SIS Login ID,{column}\nann,1,u-ann,\nbob,2,u-bob,{bob}\ncyd,3,u-cyd,\n"


@pytest.mark.parametrize("other", [ROSTER, gradebook(column="Essay (502)")], ids=["roster", "other column"])
def test_only_a_table_with_the_assignments_column_changes_an_excuse(grade, other):
    grade({"ann_1_11_work.ipynb": RIGHT}, listed=gradebook())
    assert grade(listed=gradebook(bob="EX")).column()["bob"] == "EX"
    assert grade(listed=other).column()["bob"] == "EX"
    # Without the excuse, the gradebook is the same file as the first one, so it has to be declared fresh.
    assert grade(None, "--repeat", listed=gradebook()).column()["bob"] == "0"
    grade(listed=other)
    assert grade().column()["bob"] == "0"


@pytest.mark.parametrize("file", [TEAM, "ann_1_11_work.ipynb"])
def test_zeros_wait_until_a_list_names_the_groups(grade, file):
    done = grade({file: RIGHT}, policy=GROUPS, listed=gradebook())
    assert done.canvas() == {"1": "5.00"} and "group roster" in done.printed
    grade(listed=ROSTER)
    assert grade(listed=gradebook()).column() == {"ann": "5", "bob": "5", "cyd": "0"}


def test_a_learners_own_decision_does_not_wait_with_the_zeros(grade):
    done = grade({TEAM: RIGHT}, policy=GROUPS, listed=gradebook(), lines="bob,00,,,,,,,4\ncyd,,1")
    assert done.canvas() == {"1": "5.00", "2": "4.00"}


@pytest.mark.parametrize("policy", ["", GROUPS])
def test_a_gradebook_keeps_the_groups_of_a_download(grade, policy):
    marks = {"ann": "5", "bob": "5", "cyd": "0"}
    assert grade({TEAM: RIGHT}, policy=policy, listed=ROSTER).column() == marks
    assert grade({TEAM: RIGHT}, listed=gradebook()).column() == marks


@pytest.mark.parametrize("own", [{"excused": "on"}, {"comment": "In hospital"}, {"points": "-1"}], ids=str)
def test_a_groups_feedback_keeps_what_its_members_share(grade, own):
    lines = "".join(f"{name},00.1,,,Nearly right,,,,1\n" for name in ("ann", "bob", "cyd"))
    out = grade({moodle("Team A", 7): PARTLY}, listed=MEMBERS, lines=lines).out
    Review(out).decide("ann", own)
    [page] = grade(None, "--accept", "ann", listed=MEMBERS).feedback().values()
    assert b"cyd: 4 of 5 points" in page and b"Nearly right" in page
    assert b"hospital" not in page and b"Adjusted" not in page and b"excused" not in page
    assert (b"may differ" in page) == ("points" in own)


def test_the_time_of_a_groups_late_version_is_entered_once(grade):
    done = grade({"ann_LATE_1_11_work.ipynb": RIGHT}, policy=DAILY + "groups = true\n", listed=PAIR)
    review = Review(done.out)
    assert "also go to bob" in review.page("mark", learner="ann", assignment="00")
    review.decide("ann", {"submitted": "2020-01-12 10:00"})
    assert grade().points == {"ann": 4, "bob": 4, "cyd": 0}
    review.decide("bob", {"submitted": "2020-01-11 10:00"})
    assert grade().points == {"ann": 4.5, "bob": 4.5, "cyd": 0}


def test_a_members_own_mark_takes_the_place_of_the_groups_in_the_questions(grade):
    grade({moodle("Team A", 7): PARTLY}, listed=MEMBERS, lines="Team A,00.1,,,,,,,1.5\nann,00.1,,,,,,,0")
    done = grade({moodle("Team A", 7): notebook(first_answer="WRONG_ANSWER_AGAIN")})
    assert done.points["ann"] == 3


@pytest.mark.parametrize("policy", ["", "lms_deducts = true\n"])
def test_a_total_says_what_it_lacks(grade, policy):
    setup = grade(policy=f"{policy}[assignments.00]\n[assignments.01]\n")
    assert ("assignment group" in setup.printed) == bool(policy)
    grade({"ann_1_11_work.ipynb": RIGHT}, listed=gradebook())
    done = grade({"ann_1_12_work.ipynb": RIGHT_SECOND}, listed=gradebook().replace("cyd,3,u-cyd,\n", ""))
    label = "before Canvas's late penalties" if policy else ""
    notes = done.column("note on term percent")
    assert notes["ann"] == label and notes["cyd"].endswith("not on the latest class list")
    assert ("late penalties" in done.printed) == bool(policy)
    assert ("late penalties" in Review(done.out).page("learners")) == bool(policy)
