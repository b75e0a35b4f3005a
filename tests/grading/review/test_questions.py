"""Each version has its own time, and the queue asks what new or better work means for an earlier decision."""

import html
import re

import pytest

from labsupport.errors import LearnerError
from tests.grading import downloads, test_assigned_tour
from tests.grading.downloads import PARTLY, RIGHT, UNJUDGED, notebook
from tests.grading.review.serving import Review
from tests.grading.test_decisions import attempt
from tests.grading.test_term import BOB, BOB_LATE, DAILY, WORKSHEET, moodle

pytestmark = pytest.mark.usefixtures("small_course")
REWRITTEN = notebook(first_answer="REWRITTEN")
STILL_WRONG = notebook(first_answer="WRONG_ANSWER_AGAIN")


def time_fields(review):
    return sorted(name for name in review.form("bob") if name.startswith("submitted"))


def penalties(done):
    [paper] = done.results.learners[0].papers
    return {one.label: one.late_percent for one in (paper, *paper.others)}


def test_the_time_of_a_second_late_version_leaves_the_first_ones_alone(grade):
    grade({BOB: PARTLY}, policy=DAILY)
    review = Review(grade({BOB_LATE: RIGHT}).out)
    review.decide("bob", {"submitted-v2": "2020-01-12 10:00"})
    assert not grade({"bob_LATE_2_14_work.ipynb": REWRITTEN}).points
    page = review.page("mark", learner="bob", assignment="00")
    assert re.findall(r"When was (v\d) submitted\?.*?Time of (v\d)", page, re.DOTALL) == [("v3", "v3")]
    assert re.findall(r"at most ([\d.]+) of 5", page) == ["4.5"]
    assert [review.form("bob")[name] for name in time_fields(review)] == ["", "2020-01-12 10:00", ""]
    review.decide("bob", {"submitted-v3": "2020-01-14 10:00"})
    done = grade()
    assert (done.points, penalties(done)) == ({"bob": 4}, {"v1": 0, "v2": 20, "v3": 40})


@pytest.mark.parametrize("how", ["review", "table"])
def test_a_corrected_time_leaves_the_punctual_version_alone(grade, how):
    for day, data in ((9, RIGHT), (13, PARTLY)):
        listed = f"{WORKSHEET}Participant 2,bob,,,,5,{day} January 2020 9:00,-\n"
        out = grade({moodle("bob", 2): data}, policy=DAILY, listed=listed).out
    if how == "review":
        Review(out).decide("bob", {"submitted-v2": "2020-01-11 10:00"})
    done = grade(lines="bob,00,,,,,,2020-01-11 10:00" if how == "table" else None)
    assert (done.points, penalties(done)) == ({"bob": 5}, {"v1": 0, "v2": 10})


def test_an_identical_late_file_gets_no_time_of_its_own(grade):
    grade({BOB: RIGHT}, policy=DAILY)
    done = grade({BOB_LATE: RIGHT})
    review = Review(done.out)
    assert (done.points, time_fields(review)) == ({"bob": 5}, ["submitted"])
    assert "Time of the first upload" in review.page("mark", learner="bob", assignment="00")


def test_a_late_tour_has_one_time(grade):
    policy = DAILY.replace("assignments.00", "assignments.tour")
    modules = test_assigned_tour.MODULES
    files = test_assigned_tour.tour("+++", "bob_LATE_2_9001_")
    review = Review(grade(files, policy=policy, modules=modules).out, modules)
    assert [name for name in review.form("bob", "tour") if name.startswith("submitted")] == ["submitted"]
    review.decide("bob", {"submitted": "2020-01-12 10:00"}, "tour")
    assert grade(modules=modules).points == {"bob": 2.4}


# Each case has the first version, the decision on it, the second version (None for a regrade), and the question.
QUESTIONS = {
    "credit": (PARTLY, {"mark-00.1 v1": "1.5"}, STILL_WRONG, "You gave 1.5 for the answer to 00.1 in v1."),
    "deduction": (RIGHT, {"mark-00.1 v1": "0"}, REWRITTEN, "You lowered the answer to 00.1 in v1 from 2 to 0."),
    "regrade": (PARTLY, {"mark-00.1 v1": "1.5"}, None, "earned 0 when you gave it 1.5. It now earns 2."),
    "added points": (b"", {"points": "5"}, RIGHT, "when the work earned 0. It now earns 5."),
    "final mark": (PARTLY, {"mark": "4"}, RIGHT, "to 4 when the work earned 3. It now earns 5."),
}
BUTTONS = {
    "credit": {"Give it 1.5 too": 4.5, "Leave it at 0": 4.05},
    "deduction": {"Give it 0 too": 3, "Leave it at 2": 5},
    "regrade": {"Keep 1.5": 4.05, "Use 2": 4.5},
    "added points": {"Keep them: 10 of 5": 10, "Remove them: 5 of 5": 5},
    "final mark": {"Keep 4": 4, "Use 5": 5},
}


@pytest.mark.parametrize("answer", ["keep-0", "drop-0", "--reconfirm"])
@pytest.mark.parametrize("case", QUESTIONS)
def test_a_question_is_asked_once_and_each_answer_gives_its_mark(grade, monkeypatch, case, answer):
    first, decision, second, question = QUESTIONS[case]
    # A credit matters to a second version only if that is better otherwise. Here it has no late penalty.
    day = 11 if case in ("credit", "regrade") else 8
    review = Review(grade({attempt("bob", day): first}, policy=DAILY).out)
    review.decide("bob", decision)
    if second is None:
        monkeypatch.setattr(downloads, "COURSE", "corrected")
        monkeypatch.setattr(downloads, "OUTCOMES", {})
    done = grade(None, "--regrade") if second is None else grade({attempt("bob", 9): second})
    assert not done.points
    review = Review(done.out)
    page = html.unescape(review.page("mark", learner="bob", assignment="00"))
    assert question in page
    assert re.findall(r'<button name="choice"[^>]*>([^<]*)', page) == list(BUTTONS[case])
    with pytest.raises(LearnerError, match="still needs a decision"):
        review.decide("bob", {})
    if answer == "--reconfirm":
        grade(None, answer, "bob")
    else:
        review.post("undo", {"undo": review.decide("bob", {"choice": answer}).undo})
        assert not grade().points
        review.decide("bob", {"choice": answer})
    kept, dropped = BUTTONS[case].values()
    assert grade().points == grade().points == {"bob": dropped if answer == "drop-0" else kept}


@pytest.mark.parametrize("line", ["bob,00,2", "bob,00.1,2"])
@pytest.mark.parametrize("is_same_run", [False, True])
def test_added_points_never_count_twice(grade, line, is_same_run):
    grade({BOB: PARTLY})
    if not is_same_run:
        assert grade({BOB: STILL_WRONG}, lines=line).points == {"bob": 5}
    for done in (grade({BOB: RIGHT}, lines=line), grade(None, "--accept")):
        assert not done.points and "when the work earned 3. It now earns 5" in done.printed


@pytest.mark.parametrize("typed", [{"points": "5"}, {"mark": "3"}])
def test_an_award_from_before_the_assignment_had_marks_is_asked_about(grade, typed):
    policy = "[assignments.00]\n[assignments.01]\n"
    Review(grade({BOB: downloads.RIGHT_SECOND}, policy=policy).out).decide("bob", typed)
    assert "when the work earned 0. It now earns 5" in grade({"bob_2_20_a.ipynb": RIGHT}).printed


def test_added_points_do_not_count_on_top_of_an_extension(grade):
    review = Review(grade({attempt("bob", 12): RIGHT}, policy=DAILY).out)
    review.decide("bob", {"points": "1"})
    review.decide("bob", {"due": "2 days"})
    assert not grade().points


def test_an_extension_asks_about_added_points_if_all_marks_were_given_by_hand(grade):
    review = Review(grade({attempt("bob", 12): downloads.UNTOUCHED}, policy=DAILY).out)
    review.decide("bob", {"mark-00.1 v1": "2", "mark-00.2 v1": "3", "points": "1"})
    review.decide("bob", {"due": "2 days"})
    assert "when the work earned 4. It now earns 5" in grade().printed


def test_added_points_do_not_count_on_top_of_the_mark_for_a_new_answer(grade):
    review = Review(grade({BOB: PARTLY}, lines="bob,00,2").out)
    assert not grade({BOB: UNJUDGED}).points
    review.decide("bob", {"mark-00.1 v2": "2"})
    assert "when the work earned 3. It now earns 5" in grade().printed


def test_a_higher_maximum_asks_about_a_final_mark(grade):
    Review(grade({BOB: PARTLY}, policy="[assignments.00]\n").out).decide("bob", {"mark": "4"})
    assert "It now earns 60" in grade(policy="[assignments.00]\npoints = 100\n").printed
    assert grade(None, "--reconfirm", "bob").points == {"bob": 4}


@pytest.mark.parametrize(
    ("work", "before", "mark", "after"),
    [(PARTLY, 100, 80, 5), (downloads.UNTOUCHED, 5, 4, 100)],
    ids=["falls", "rises"],
)
def test_another_maximum_asks_about_a_final_mark_above_the_computed_one(work, before, mark, after, grade):
    policy = "[assignments.00]\npoints = {}\n"
    Review(grade({BOB: work}, policy=policy.format(before)).out).decide("bob", {"mark": str(mark)})
    assert f"to {mark} when the maximum was {before}" in grade(policy=policy.format(after)).printed
    assert not grade().points
    grade(None, "--reconfirm", "bob")
    assert grade().points == {"bob": mark}


def test_a_final_mark_replaces_the_computed_one_until_it_is_removed(grade):
    policy = f"{DAILY}points = 100\n"
    review = Review(grade({attempt("bob", 12): STILL_WRONG}, policy=policy).out)
    review.decide("bob", {"mark": "85", "points": "1"})
    assert grade().points == {"bob": 85}
    assert grade({attempt("bob", 11): PARTLY}).points == {"bob": 85}
    review.decide("bob", {"mark": "", "points": ""})
    assert grade().points == {"bob": 54}


def test_clearing_one_uploads_lateness_keeps_that_of_the_others(grade):
    grade({attempt("bob", 11, "a"): PARTLY, attempt("bob", 13, "b"): RIGHT}, policy=DAILY)
    done = grade(lines="bob,00,,no")
    assert penalties(done) == {"v1": 0, "v2": 0}
    Review(done.out).decide("bob", {"late-v2": ""})
    assert penalties(grade()) == {"v1": 0, "v2": 30}


def test_the_feedback_shows_each_versions_comment_by_itself(grade):
    out = grade({attempt("bob", 8, "a"): PARTLY, attempt("bob", 9, "b"): RIGHT}, policy=DAILY).out
    review = Review(out)
    review.decide("bob", {"comment-00.1 v1": "Nearly", "comment-00.1 v2": "Right"})
    page = review.page("feedback", learner="bob", assignment="00")
    assert re.findall(r'class="note comment">(.*?)</p>', page) == ["Right", "On your version of 8 January: Nearly"]
