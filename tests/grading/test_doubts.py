"""A doubt that the grader knows of goes to the queue, and a final mark stays out of it. All cells are model-written."""

import json

import pytest

from labsupport.errors import LearnerError
from tests.grading import downloads
from tests.grading.downloads import RIGHT, UNJUDGED
from tests.grading.resubmitting import CODE, FULL, POLICY, Version
from tests.grading.review.serving import Review, fields
from tests.grading.test_versions import course, term  # noqa: F401 - These are fixtures.
from tests.questions.authoring import answered

pytestmark = pytest.mark.usefixtures("small_course")
DEDUCTING = 'time_zone = "UTC"\nlms_deducts = true\n[assignments.00]\ndue = "2020-01-10 12:00"\n'
GRADEBOOK = "Student,ID,SIS Login ID,00 Start here (501)\nann,1,ann,\nbob,2,bob,\n"
EMAILED = {"ann/work.ipynb": RIGHT}
LATE = ("--submitted", "2020-01-25 09:00")


def as_of_earlier_release(out, shown):
    """Make the ledger that of a release which raised none of these doubts, and gave each learner this mark."""
    path = out / "record/ledger.json"
    ledger = json.loads(path.read_text())
    for row in (row for rows in ledger["rows"].values() for row in rows.values()):
        del row["unasked"]
        row["shown"] = shown
    path.write_text(json.dumps(ledger))


def submit(term, sources):  # noqa: F811
    cells = answered(term.course / "lessons" / "60_quorums.ipynb", {})
    for cell in cells:
        cell["source"] += sources.get(cell["id"], "")
    data = json.dumps({"cells": cells, "metadata": {}, "nbformat": 4, "nbformat_minor": 5}).encode()
    done = downloads.run(term.folder, {"cy/60.ipynb": data}, modules=term.modules)
    return done.results.learners[-1].papers[0]


def test_one_button_gives_zero_for_the_blank_answers_of_learners_who_answered_anything(term):  # noqa: F811
    assert not submit(term, {}).open
    papers = term.grade(Version("ann", 9), Version("bob", 9), Version("bob", 9, prose=FULL, lesson="61"))
    assert "60.2 is blank" in papers["ann"].open[0]
    review = term.review()
    page = review.page("queue")
    assert "Give 0 for all 2 blank answers" in page
    saved = review.post("blanks", fields(page))
    papers = term.grade()
    assert (papers["ann"].open, papers["ann"].points) == ([], 2)
    assert [mark.exercise.id for mark in papers["bob"].marks if mark.is_undecided] == ["61.2"]
    review.post("undo", {"undo": saved.undo})
    assert term.grade(Version("dee", 9))["ann"].open
    with pytest.raises(LearnerError, match="have changed"):
        review.post("blanks", fields(page))


def test_a_blank_that_an_earlier_release_made_final_is_asked_about_only_in_new_work(term):  # noqa: F811
    term.grade(Version("ann", 8, code="wrong"))
    as_of_earlier_release(term.out, "0 of 10")
    assert not term.grade()["ann"].open
    assert not term.decide({"mark-60.1 v1": "1"}).open
    assert term.grade(Version("ann", 9))["ann"].open


def test_an_answer_in_a_test_cell_is_shown_and_needs_a_mark(term):  # noqa: F811
    submit(term, {"check-60-1": "\nprint('trying')", "prose-60": FULL})
    assert not term.decide({"mark-60.2 v1": "0"}, learner="cy").open
    submit(term, {"check-60-1": f"\n{CODE['right']}", "prose-60": FULL})
    [reason] = term.decide({"mark-60.2 v2": "0"}, learner="cy").open
    assert "edited test cell" in reason
    assert "majority" in term.review().page("answer", learner="cy", assignment="hw", exercise="60.1 v2")
    paper = term.decide({"mark-60.1 v2": "2"}, learner="cy")
    assert (paper.open, paper.points) == ([], 2)


def test_a_groups_written_answer_is_marked_once(term):  # noqa: F811
    (term.out / "term.toml").write_text(POLICY + 'groups = [["ann", "bob"]]\n')
    term.grade(Version("ann", 9, prose=FULL), Version("bob", 9, prose=FULL, lesson="61"), Version("cy", 9, prose=FULL))
    term.decide({"mark-60.2 v1": "3", "comment-60.2 v1": "Good", "mark-61.2 v1": "1"})
    papers = term.grade()
    assert (papers["bob"].open, papers["bob"].points, papers["bob"].comments) == ([], 8, ["60.2: Good"])
    assert papers["cy"].open
    term.decide({"mark-60.2 v1": "2"})
    assert term.grade()["bob"].points == 8


@pytest.mark.parametrize(("typed", "mark"), [({"confirmed": "on"}, "5.00"), ({"mark": "2"}, "2.00")])
def test_late_work_that_the_lms_has_not_seen_needs_a_decision(grade, typed, mark):
    grade({"bob_LATE_2_12_work.ipynb": RIGHT}, policy=DEDUCTING, listed=GRADEBOOK)
    done = grade(EMAILED, *LATE)
    assert list(done.results.open) == ["ann"] and "deducts nothing" in done.printed
    Review(done.out).decide("ann", typed)
    assert grade(None, "--repeat", listed=GRADEBOOK).canvas()["1"] == mark
    page = (done.out / "learners" / "ann_1.html").read_text("utf-8")
    assert ("the LMS deducts" in page) == ("confirmed" in typed)


def test_an_exported_mark_does_not_return_to_the_queue(grade):
    assert grade(EMAILED, *LATE, policy=DEDUCTING.replace("01-10", "01-30"), listed=GRADEBOOK).canvas()["1"] == "5.00"
    assert not grade(policy=DEDUCTING).results.open


def test_a_resubmission_without_a_verdict_is_asked_about_once_a_pass_is_lowered(grade):
    grade({"ann_1_11_work.ipynb": RIGHT}, lines="ann,00.1,,,,,,,0")
    done = grade({"ann_1_12_work.ipynb": UNJUDGED})
    assert "might earn more points" in done.results.open["ann"][0]
    as_of_earlier_release(done.out, "3 of 5")
    assert grade().points == {"ann": 3}
