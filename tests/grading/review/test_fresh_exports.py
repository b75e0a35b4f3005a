"""An export computes the term once, and yet never shows or writes marks that are out of date."""

import collections
import csv
import datetime
import types

import pytest

from labsupport.instructor.grading.gradebook import Gradebook
from labsupport.instructor.grading.review import forms, views
from labsupport.instructor.grading.term import record
from tests.grading.downloads import RIGHT
from tests.grading.review.serving import Review, fields
from tests.grading.test_decisions import BOB, CANVAS

pytestmark = pytest.mark.usefixtures("small_course")
LISTED = f"{CANVAS}bob,2,b,\nann,3,a,\n"
POLICY = 'time_zone = "UTC"\ngrace = "1 hour"\n[assignments.00]\ndue = "2998-01-01"\n'


def written(results):
    return {row.learner: row.points for row in results.differences if row.paper and row.is_written}


@pytest.fixture
def out(grade):
    return grade({BOB: RIGHT}, listed=LISTED, policy=POLICY).out


def test_the_three_steps_compute_the_marks_once(out, monkeypatch):
    review = Review(out)
    review.decide("bob", {"mark": "4"})
    calls = []
    compute = Gradebook.results
    monkeypatch.setattr(Gradebook, "results", lambda *given: calls.append(1) or compute(*given))
    assert "Final marks that you set: bob: 4" in review.page("export")
    assert written(review.export(LISTED)) == {"bob": 4}
    with review.desk.current(only_files=True):
        page = views.PAGES["export"](review.desk, collections.defaultdict(str, written="yes"))
    assert "canvas_00.csv" in page and len(calls) == 1
    assert review.papers() == Review(out).papers()
    assert review.page("export", written="yes") == page


@pytest.mark.parametrize("change", ["a decision", "another assistant", "changes.csv", "term.toml"])
def test_a_change_after_the_rows_were_shown_is_shown_before_it_is_written(out, change):
    review = Review(out)
    shown = review.compare(LISTED)
    if change == "changes.csv":
        (out / change).write_text("learner,lesson,mark\nbob,00,4\n")
    elif change == "term.toml":
        (out / change).write_text((out / change).read_text().replace("2998", "2020"))
    else:
        (review if change == "a decision" else Review(out)).decide("bob", {"mark": "4"})
    with pytest.raises(forms.Stale):
        review.post("export", fields(shown))
    review.post("export", fields(review.page("export", gradebook=fields(shown)["gradebook"])))
    assert written(review.desk.exported).items() >= ({"ann": 0} if change == "term.toml" else {"bob": 4}).items()


@pytest.mark.parametrize(("extension", "now"), [("", "2998-01-02T01:30"), ("9 days", "2998-01-11T01:30")])
def test_a_deadline_that_passes_meanwhile_brings_its_zeros(out, monkeypatch, extension, now):
    def move_clock(time):
        clock = types.SimpleNamespace(now=lambda: datetime.datetime.fromisoformat(f"{time}+00:00"))
        monkeypatch.setattr(record, "datetime", types.SimpleNamespace(datetime=clock))

    (out / "changes.csv").write_text(f"learner,lesson,due\nann,00,{extension}\n" if extension else "learner,lesson\n")
    move_clock(now.replace("01:30", "00:30"))
    review = Review(out)
    shown = review.compare(LISTED)
    assert "ann" not in written(review.desk.compared())
    move_clock(now)
    with pytest.raises(forms.Stale):
        review.post("export", fields(shown))
    assert written(review.export(LISTED))["ann"] == 0


def test_an_edit_while_the_term_is_read_reaches_the_files(out, monkeypatch):
    review = Review(out)
    review.page("queue")
    read = record.Term.read

    def read_during_edit(*given):
        (out / "term.toml").write_text((out / "term.toml").read_text() + "points = 50\n")
        monkeypatch.setattr(record.Term, "read", read)
        return read(*given)

    monkeypatch.setattr(record.Term, "read", read_during_edit)
    review.export(LISTED)
    rows = csv.DictReader((out / "grades.csv").read_text("utf-8-sig").splitlines())
    assert {row["learner"]: row["lesson 00"] for row in rows}["bob"] == "50"


def test_a_decision_after_an_export_withdraws_its_files(out):
    review = Review(out)
    review.export(LISTED)
    Review(out).decide("bob", {"mark": "4"})
    with review.desk.current(only_files=True):
        assert views.exports(review.desk) == []
        assert review.desk.papers["00"]["bob"].points == 4
