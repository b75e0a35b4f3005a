"""Solutions are refused for as long as a learner's submission could earn points."""

from __future__ import annotations

import datetime

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.open_work import require_closed
from tests.grading.downloads import RIGHT
from tests.grading.test_fairness import sheet
from tests.grading.test_term import DAILY, moodle

TERM = """\
time_zone = "UTC"
grace = "1 day"
cutoff = "3 days"
[assignments.first]
exercises = ["00"]
due = "2020-01-10 12:00"
[assignments.second]
exercises = ["01"]
"""
UNDATED = {"01.1", "01.2", "01.3"}


def hand_out(path, day, minute=0, despite_late_work=False, exercise="00.1", earlier=()):
    now = datetime.datetime(2020, 1, day, 12, minute, tzinfo=datetime.timezone.utc)
    return require_closed(path, frozenset([exercise]), despite_late_work, now, earlier)


@pytest.mark.parametrize(
    ("line", "last_day", "cause"),
    [
        ("ann,second,9 days", 13, "cutoff"),
        ("ann,first,2 days", 15, "ann has an extension"),
        ("ann,,4 days", 17, "ann has an extension"),
        ("ann,00,2020-01-20 12:00", 23, "ann has an extension"),
    ],
)
def test_a_week_closes_at_the_cutoff_after_its_last_extension(tmp_path, line, last_day, cause):
    path = tmp_path / "term.toml"
    path.write_text(TERM)
    (tmp_path / "changes.csv").write_text(f"learner,lesson,due\n{line}\n")
    with pytest.raises(LearnerError, match=cause):
        hand_out(path, last_day)
    assert hand_out(path, last_day, minute=1) == UNDATED
    with pytest.raises(LearnerError, match="open until 2020-01-11 12:00"):
        hand_out(path, 11, despite_late_work=True)
    assert hand_out(path, 11, minute=1, despite_late_work=True) == UNDATED


def test_a_week_needs_a_deadline_and_without_a_cutoff_the_instructors_word_once(tmp_path):
    path = tmp_path / "spring.toml"
    path.write_text(TERM.replace("cutoff", "# cutoff"))
    with pytest.raises(LearnerError, match="second has no deadline"):
        hand_out(path, 12, despite_late_work=True, exercise="01.1")
    with pytest.raises(LearnerError, match="Late work for first may still earn points"):
        hand_out(path, 12)
    assert hand_out(path, 12, despite_late_work=True) == hand_out(path, 12, earlier=["00.1"]) == UNDATED


@pytest.mark.parametrize(("month", "error"), [("May", "bob has an extension"), ("Frimaire", "bob may still work")])
def test_an_extension_in_moodle_keeps_the_week_open(grade, tmp_path, month, error):
    listed = sheet(bobs_status=f"No submission - Extension granted until: 1 {month} 2020, 9:00 AM")
    grade({moodle("ann", 1): RIGHT}, policy=DAILY, listed=listed)
    [path] = tmp_path.glob("*/term.toml")
    before = (path.parent / "record/ledger.json").read_bytes()
    with pytest.raises(LearnerError, match=error):
        hand_out(path, 31)
    assert (path.parent / "record/ledger.json").read_bytes() == before
