"""A value that the grader did not write is replaced only by a choice, and Canvas's own penalties take one click."""

from __future__ import annotations

import pytest

from tests.grading import model_lms
from tests.grading.downloads import PARTLY, RIGHT
from tests.grading.review.serving import Review
from tests.grading.test_round_trip import canvas, recipients

pytestmark = pytest.mark.usefixtures("small_course")
DEDUCTS = "lms_deducts = true"
BUTTON = 'name="leave-late"'


@pytest.fixture
def out(tmp_path):
    return tmp_path / "out"


@pytest.fixture
def lms(grade):
    """Export 3 points for the late work of Ann and Bob, and return a Canvas that has deducted from them."""
    lms = canvas(["ann", "bob"])
    grade({"ann_LATE_1_11_a.ipynb": PARTLY, "bob_LATE_2_12_a.ipynb": PARTLY}, policy=DEDUCTS, listed=lms.download())
    lms.edit("ann", 2.5)
    lms.edit("bob", 2)
    return lms


def waiting(results):
    return [row.person for row in results.unchosen]


def test_late_penalties_hold_back_nothing_and_are_left_with_one_click_for_good(lms, grade, out):
    done = grade(policy=f"{DEDUCTS}\naccept_changes = true", listed=lms.download())
    assert (done.canvas(), done.status, recipients(done)) == ({}, 0, ["ann", "bob"])
    assert "2.5, set in Canvas" in done.printed and "will check that these marks" in grade().printed
    review = Review(out)
    assert "Leave 2 late penalties" in review.compare(lms.download())
    review.export(lms.download(), leaves_late=True)
    assert not list(out.glob("canvas*")) and not list(out.glob("feedback*"))

    grade(listed=canvas(["ann", "bob"]).download())  # An old gradebook takes nothing back.
    page = review.compare(lms.download())
    assert BUTTON not in page and "Left as they are in Canvas (2)" in page
    done = grade(None, "--accept", "--accept", "ann", listed=lms.download())
    assert (done.canvas(), done.status, done.points) == ({}, 0, {"ann": 3, "bob": 3})
    assert "except in the rows that you have left" in done.printed and not grade().results.reminders


def test_a_left_row_returns_when_either_value_changes_and_can_be_replaced(lms, grade, out):
    Review(out).export(lms.download(), leaves_late=True)
    assert grade(None, "--accept", "bob:00", listed=lms.download()).canvas() == {"2": "3.00"}
    assert waiting(grade(lines="ann,00,1", listed=lms.download()).results) == ["ann", "bob"]
    Review(out).export(lms.download(), {"ann": "leave", "bob": "leave"})
    assert not grade().results.reminders
    lms.edit("bob", 0)
    assert waiting(grade(listed=lms.download()).results) == ["bob"]


@pytest.mark.parametrize("value", [0, 3, 5.5], ids=["zero", "an earlier mark", "higher"])
def test_the_button_spares_a_value_that_no_penalty_explains(value, grade, out):
    lms = canvas(["bob"])
    grade({"bob_LATE_1_11_a.ipynb": PARTLY}, policy=DEDUCTS, listed=lms.download())
    for files in ({"bob_LATE_1_12_a.ipynb": RIGHT}, None):
        lms.upload(out)
        grade(files, listed=lms.download())
    lms.edit("bob", value)
    review = Review(out)
    assert BUTTON not in review.compare(lms.download())
    assert waiting(review.export(lms.download(), leaves_late=True)) == ["bob"]


@pytest.mark.parametrize("value", [0, 2])
def test_better_late_work_replaces_no_value_without_a_choice(value, lms, grade):
    lms.edit("bob", value)
    done = grade({"bob_LATE_2_13_a.ipynb": RIGHT}, listed=lms.download())
    assert (done.canvas(), waiting(done.results), done.status) == ({}, ["bob"], 1)


def test_a_skipped_import_is_noticed_although_canvas_has_changed_the_value(lms, grade, out):
    grade({"bob_LATE_2_13_a.ipynb": RIGHT}, "--accept", "bob", listed=lms.download())
    review = Review(out)
    assert waiting(review.export(lms.download(), leaves_late=True)) == ["bob"]
    lms.edit("bob", 3)  # An extension has ended the penalty on the earlier mark.
    review.export(lms.download())
    lms.upload(out)
    assert lms.mark("bob") == 5


def test_a_penalty_that_equals_an_earlier_mark_can_be_left(lms, grade, out):
    grade({"bob_LATE_2_13_a.ipynb": RIGHT}, "--accept", "bob", listed=lms.download())
    lms.edit("bob", 3)
    Review(out).export(lms.download(), {"bob": "leave"}, leaves_late=True)
    assert not any(row.is_written for row in Review(out).export(lms.download()).differences)


def test_a_punctual_mark_that_canvas_has_cut_gets_a_row(grade, out):
    lms = canvas(["bob"])
    grade({"bob_1_11_a.ipynb": RIGHT}, policy=DEDUCTS, listed=lms.download())
    lms.edit("bob", 4)
    done = grade({"bob_LATE_1_12_a.ipynb": PARTLY}, listed=lms.download())
    assert "4, set in Canvas" in done.printed and "Canvas deducts for the late attempt" in done.printed


@pytest.mark.parametrize("is_imported", [False, True])
def test_a_late_attempt_after_punctual_points_is_explained(is_imported, grade, out):
    lms = canvas(["bob"])
    grade({"bob_1_11_a.ipynb": PARTLY}, policy="lms_deducts = true", listed=lms.download())
    if is_imported:
        lms.upload(out)
    done = grade({"bob_LATE_1_12_a.ipynb": RIGHT}, listed=lms.download())
    assert "Canvas deducts for the late attempt" in done.printed
    assert done.canvas() == ({} if is_imported else {"1": "5.00"})
    assert ("Keep 3.0 as the final mark" in Review(out).compare(lms.download())) == is_imported


@pytest.mark.parametrize(("typed", "rows"), [({"points": "-0.5"}, ["ann"]), ({"mark": "2.5"}, [])])
def test_a_mark_that_equals_canvass_deduction_from_the_last_one_waits_until_it_is_imported(typed, rows, lms, out):
    review = Review(out)
    review.decide("ann", typed)
    assert waiting(review.export(lms.download())) == rows
    review.export(lms.download(), {"ann": "replace"})
    assert waiting(review.export(lms.download())) == rows


def test_a_lower_mark_of_late_work_in_moodle_cannot_be_left(grade, out):
    lms = model_lms.Moodle(["bob"])
    grade({lms.submit("bob"): RIGHT}, policy=DEDUCTS, lines="bob,00,,yes", listed=lms.download())
    lms.upload(out)
    lms.edit("bob", mark=4)
    review = Review(out)
    assert 'value="leave"' not in review.compare(lms.download())
    assert waiting(review.export(lms.download(), {"bob": "leave"}, leaves_late=True)) == ["bob"]


@pytest.mark.parametrize(
    ("maximum", "shown", "added", "outcome"),
    [
        ("5.0", "3.4", 0.38, "same"),
        ("5", "3", 0.38, "same"),
        ("5.00", "3.40", 0.38, "waits"),
        ("5.0", "3.3", 0.38, "waits"),
        ("5.0", "3.4", 0.4, "written"),
        ("5", "3", 0.45, "written"),
    ],
)
def test_moodles_values_are_compared_at_the_worksheets_precision(maximum, shown, added, outcome, grade):
    sheet = "Identifier,Full name,Grade,Maximum Grade,Last modified (grade)\nParticipant 1,bob,{},{},-\n"
    files = {"bob_1_assignsubmission_file/a.ipynb": PARTLY}
    grade(files, lines="bob,00,0.38", listed=sheet.format("", maximum))
    [row] = grade(lines=f"bob,00,{added}", listed=sheet.format(shown, maximum)).results.differences
    assert ("written" if row.is_written else "waits" if row.is_unchosen else "same") == outcome


@pytest.mark.parametrize("is_blanket", [False, True])
def test_a_repeated_command_replaces_a_value_only_once(is_blanket, grade, out):
    lms = canvas(["bob"])
    lms.edit("bob", 1)
    old = lms.download()
    flags = [] if is_blanket else ["--accept", "bob"]
    policy = f"accept_changes = {str(is_blanket).lower()}"
    assert grade({lms.submit("bob"): RIGHT}, *flags, policy=policy, listed=old).canvas() == {"1": "5.00"}
    lms.upload(out)
    done = grade(None, *flags, listed=old)
    assert not done.canvas() and "it needs --repeat" in done.printed
    assert grade(None, *flags, "--repeat", listed=old).canvas() == {"1": "5.00"}


def test_a_policy_does_not_write_a_replaced_penalty_again_and_again(lms, grade, out):
    grade(None, "--accept", "bob:00", policy=f"{DEDUCTS}\naccept_changes = true", listed=lms.download())
    assert not any(row.is_written for row in Review(out).export(lms.download()).differences)
