"""An instructor's mark is in the queue when a regrade makes its answer earn more, and at no other time."""

import pytest

from labsupport.instructor.grading.review import items
from labsupport.node.verdict import Outcome
from tests.grading import downloads
from tests.grading.downloads import PARTLY, RIGHT, RIGHT_SECOND, UNJUDGED, notebook
from tests.grading.review.serving import Review
from tests.grading.test_decisions import CANVAS, attempt
from tests.grading.test_term import BOB, DAILY

pytestmark = pytest.mark.usefixtures("small_course")
MARK = "bob,00.1,,,,,,,1"
QUESTION = "the answer to 00.1 earned 0 when you gave it 1. It now earns 2"


@pytest.fixture
def regrade(grade, monkeypatch):
    """Return a function that grades again with corrected tests, which by default pass every answer."""

    def corrected(files=None, *flags, outcomes=(), **options):
        monkeypatch.setattr(downloads, "COURSE", f"{downloads.COURSE}, corrected")
        monkeypatch.setattr(downloads, "OUTCOMES", dict(outcomes))
        return grade(files, "--regrade", *flags, **options)

    return corrected


@pytest.mark.parametrize(
    ("typed", "points"),
    [({"choice": "keep-0"}, 4), ({"choice": "drop-0"}, 5), ({"mark-00.1": ""}, 5), ({"mark-00.1": "0"}, 3)],
)
def test_the_review_keeps_drops_or_changes_the_mark_and_an_undo_asks_again(typed, points, grade, regrade):
    grade({BOB: PARTLY}, lines=MARK)
    done = regrade(listed=f"{CANVAS}bob,2,b,")
    assert done.canvas() == {} and QUESTION in done.printed
    review = Review(done.out)
    assert "It now earns 2" in review.page("queue")
    item = items.Item(review.desk, "bob", "00")
    assert [len(item.questions(answer)) for answer in item.answers] == [1, 0]
    review.post("undo", {"undo": review.decide("bob", typed).undo})
    assert QUESTION in grade().printed
    review.decide("bob", typed)
    assert grade().points == regrade().points == {"bob": points}


@pytest.mark.parametrize(("flags", "policy"), [(["--accept"], ""), ([], "accept_changes = true")])
def test_choosing_all_rows_does_not_answer_the_question(flags, policy, grade, regrade):
    grade({BOB: PARTLY}, lines=MARK, policy=policy)
    done = regrade(None, *flags)
    assert not done.points and QUESTION in done.printed
    assert grade(None, "--reconfirm", "bob").points == grade().points == {"bob": 4}


def test_a_corrected_test_reaches_a_marked_answer_that_could_not_be_judged(grade, regrade, monkeypatch):
    grade({BOB: UNJUDGED}, lines=MARK)
    monkeypatch.setattr(downloads, "OUTCOMES", {})
    assert grade(None, "--regrade").points == {"bob": 4}
    printed = regrade().printed
    assert QUESTION in printed and "add --regrade" not in printed


def test_a_mark_that_the_lms_already_has_is_asked_about_too(grade, regrade):
    grade({BOB: PARTLY}, lines=MARK, listed=f"{CANVAS}bob,2,b,")
    grade(listed=f"{CANVAS}bob,2,b,4")
    assert QUESTION in regrade().printed
    assert QUESTION in grade(lines=f"{MARK}\nbob,00,,,,,,,,4").printed


def test_an_earlier_confirmation_does_not_cover_a_later_regrade(grade, regrade):
    grade({BOB: PARTLY}, lines=MARK)
    Review(grade(None, "--reconfirm", "bob").out).decide("bob", {"comment": "Seen"})
    assert QUESTION in regrade().printed and QUESTION in grade().printed


def test_the_run_that_first_reads_a_mark_may_be_the_regrade(grade, regrade):
    grade({BOB: PARTLY})
    assert QUESTION in regrade(lines=MARK).printed


def test_another_lesson_of_the_assignment_may_arrive_with_the_regrade(grade, regrade):
    grade({"bob/a.ipynb": PARTLY}, lines=MARK, policy='[assignments.week]\nexercises = ["00", "01"]')
    assert QUESTION in regrade({"bob/b.ipynb": RIGHT_SECOND}, "--assignment", "week").printed


def test_the_question_returns_when_a_corrected_version_is_removed(grade, regrade):
    grade({BOB: PARTLY}, lines=MARK)
    regrade()
    assert grade({"bob_2_77_b.ipynb": notebook(version=1)}).points == {"bob": 5}
    assert QUESTION in grade(None, "--remove", "bob_2_77_b.ipynb").printed


def test_a_credit_for_an_earlier_version_does_not_come_to_cap_the_better_one(grade, regrade):
    grade({attempt("bob"): PARTLY, attempt("bob", 15): RIGHT}, policy=DAILY)
    grade(lines=MARK)
    assert grade(lines=f"{MARK}\nbob,00,,,,,5 days").points == regrade().points == {"bob": 5}


def test_a_corrected_test_may_pass_only_the_version_without_the_mark(grade, regrade):
    grade({attempt("bob"): PARTLY, attempt("bob", 10, "b"): notebook(first_answer="RARE_BUG")})
    grade(lines=MARK)
    assert regrade(outcomes={"WRONG_ANSWER": Outcome.FAIL}).points == {"bob": 5}


def test_a_deduction_stays_when_another_version_counts_for_a_while(grade, regrade):
    grade({attempt("bob"): PARTLY, attempt("bob", 12): RIGHT}, policy=DAILY)
    assert grade(lines=MARK).points == {"bob": 3.2}
    assert grade(None, "--late-percent", "50", lines=MARK).points == {"bob": 3}
    assert grade(lines=f"{MARK}\nbob,00,,,,,5 days").points == {"bob": 4}
    assert "in v2 from 2 to 1. The answer in v1 is different, and earns 2" in regrade().printed
    assert grade(None, "--reconfirm", "bob").points == {"bob": 4}
