"""An instructor's mark waits when a regrade makes its answer earn more, and at no other time."""

import json

import pytest

from labsupport.grading.review import items
from labsupport.node.verdict import Outcome
from tests.grading import downloads
from tests.grading.downloads import PARTLY, RIGHT, RIGHT_SECOND, UNJUDGED, notebook
from tests.grading.review.serving import Review
from tests.grading.test_decisions import CANVAS, attempt
from tests.grading.test_term import BOB, BOB_LATE, DAILY

pytestmark = pytest.mark.usefixtures("small_course")
MARK = "bob,00.1,,,,,,,1"
QUESTION = "the answer to 00.1 now earns 2, which is more than your mark of 1"


@pytest.fixture
def regrade(grade, monkeypatch):
    """Return a function that grades again with corrected tests, which by default pass every answer."""

    def corrected(files=None, *flags, outcomes=(), **options):
        monkeypatch.setattr(downloads, "COURSE", f"{downloads.COURSE}, corrected")
        monkeypatch.setattr(downloads, "OUTCOMES", dict(outcomes))
        return grade(files, "--regrade", *flags, **options)

    return corrected


@pytest.mark.parametrize(("typed", "points"), [({"accept": "on"}, 4), ({"mark-00.1": ""}, 5), ({"mark-00.1": "0"}, 3)])
def test_the_review_keeps_drops_or_changes_the_mark_and_an_undo_asks_again(typed, points, grade, regrade):
    grade({BOB: PARTLY}, lines=MARK)
    done = regrade()
    assert done.canvas() == {} and QUESTION in done.printed
    review = Review(done.out)
    assert "select Accept to keep it" in review.page("queue")
    item = items.Item(review.desk, "bob", "00")
    assert [len(item.questions(exercise)) for exercise in ("00.1", "00.2")] == [1, 0]
    review.post("undo", {"undo": review.decide("bob", typed).undo})
    assert QUESTION in grade().printed
    review.decide("bob", typed)
    assert grade().points == regrade().points == {"bob": points}


@pytest.mark.parametrize(("flags", "policy"), [(["--accept"], ""), ([], "accept_changes = true")])
def test_a_consent_to_all_changes_names_the_marks_that_it_keeps(flags, policy, grade, regrade):
    grade({BOB: PARTLY}, lines=MARK, policy=policy)
    done = regrade(None, *flags)
    assert done.points == {"bob": 4}
    assert "bob: the answer to 00.1 now earns 2, but your mark of 1 was kept" in done.printed


def test_a_corrected_test_reaches_a_marked_answer_that_could_not_be_judged(grade, regrade, monkeypatch):
    grade({BOB: UNJUDGED}, lines=MARK)
    monkeypatch.setattr(downloads, "OUTCOMES", {})
    assert grade(None, "--regrade").points == {"bob": 4}
    printed = regrade().printed
    assert QUESTION in printed and "add --regrade" not in printed


def test_a_mark_that_the_lms_already_has_waits_too(grade, regrade):
    grade({BOB: PARTLY}, lines=MARK, listed=f"{CANVAS}bob,2,b,")
    grade(listed=f"{CANVAS}bob,2,b,4")
    assert QUESTION in regrade().printed
    assert "you accepted it" in grade(lines=f"{MARK}\nbob,00,,,,,,,,4").printed


def test_an_earlier_consent_does_not_cover_a_later_regrade(grade, regrade):
    grade({BOB_LATE: PARTLY}, lines=MARK)
    Review(grade(None, "--late-percent", "50").out).decide("bob", {"accept": "on"})
    done = regrade()
    assert QUESTION in done.printed and QUESTION in grade().printed
    Review(done.out).decide("bob", {"accept": "on"})
    assert grade().points == {"bob": 2}


def test_the_first_run_after_an_upgrade_may_be_the_regrade(grade, regrade):
    path = grade({BOB: PARTLY}, lines=MARK).out / "record/ledger.json"
    stored = json.loads(path.read_text())
    for field in ("counted", "other_verdicts", "outgrown"):
        del stored["rows"]["bob"]["00"][field]
    path.write_text(json.dumps(stored))
    assert QUESTION in regrade().printed


def test_another_lesson_of_the_assignment_may_arrive_with_the_regrade(grade, regrade):
    grade({"bob/a.ipynb": PARTLY}, lines=MARK, policy='[assignments.week]\nexercises = ["00", "01"]')
    assert QUESTION in regrade({"bob/b.ipynb": RIGHT_SECOND}, "--assignment", "week").printed


def test_a_waiting_mark_outlasts_a_resubmission(grade, regrade):
    grade({BOB: PARTLY}, lines=MARK)
    regrade()
    assert grade({"bob_2_77_b.ipynb": notebook(version=1)}).points == {}
    assert QUESTION in grade(None, "--remove", "bob_2_77_b.ipynb").printed


def test_a_credit_for_an_earlier_version_does_not_come_to_cap_the_better_one(grade, regrade):
    grade({attempt("bob"): PARTLY, attempt("bob", 15): RIGHT}, policy=DAILY)
    grade(lines=MARK)
    assert grade(lines=f"{MARK}\nbob,00,,,,,5 days").points == {"bob": 5}
    assert QUESTION in regrade().printed


def test_a_corrected_test_may_pass_only_the_version_without_the_mark(grade, regrade):
    grade({attempt("bob"): PARTLY, attempt("bob", 10, "b"): notebook(first_answer="RARE_BUG")})
    grade(lines=MARK)
    assert regrade(outcomes={"WRONG_ANSWER": Outcome.FAIL}).points == {"bob": 5}


def test_a_deduction_stays_when_another_version_counts_for_a_while(grade, regrade):
    grade({attempt("bob"): PARTLY, attempt("bob", 12): RIGHT}, policy=DAILY)
    assert grade(lines=MARK).points == {"bob": 3.2}
    assert grade(None, "--accept", "--late-percent", "50", lines=MARK).points == {"bob": 3}
    assert grade(lines=f"{MARK}\nbob,00,,,,,5 days").points == regrade().points == {"bob": 4}
