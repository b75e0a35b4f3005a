"""Importing a week again changes only what the grader has changed, and the LMS's deadline is never ignored.

moodle_worksheets/ holds the unedited worksheets of a running Moodle 4.5, with made-up people. The downloads are rebuilt
under Moodle's names, with answers that the stand-in for the checks passes or fails as the real checks did.
"""

from __future__ import annotations

import csv
import functools
import json
import re
from pathlib import Path

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.review import items
from tests.grading import model_lms
from tests.grading.downloads import FIRST, PARTLY, RIGHT, RIGHT_SECOND, SECOND, SUMMARY, notebook, zipped
from tests.grading.model_lms import displayed
from tests.grading.review.serving import Review
from tests.grading.test_term import ANN, BOB

pytestmark = pytest.mark.usefixtures("small_course")
WORKSHEETS = Path(__file__).with_name("moodle_worksheets")
POLICY = """time_zone = "Europe/Berlin"
grace = "15 minutes"
late_percent_per_day = 10
[assignments.week-01]
exercises = ["00", "01.2"]
due = "2026-12-21 23:59"
"""
NEXT_WEEK = POLICY.replace("12-21", "12-28")
JOSE = "José García Núñez"
MISTAKES = {
    "Ana Müller-Lüdenscheidt_7": "",
    f"{JOSE}_9": "00.2 01.2",
    "Wei Zhang_5": "00.2",
    "Wei Zhang_2": "",
    "Zoë van der Berg_1": "00.1 00.2",
    "Seán OBrien_6": "",
    "Łukasz Żółć_4": "01.2",
    "نور حداد_3": "",
}
RESUBMITTED = {f"{JOSE}_9": "00.2"}
FIRST_MARKS = {7: 7, 9: 2, 4: 3.5, 8: 0, 6: 7, 2: 7, 5: 4, 1: 1.6, 3: 7}
PARTIAL_CREDIT = f"{JOSE},00.2,,,,,,,1.5\nWei Zhang (5),00.2,,,,,,,1.5\n"


@functools.cache
def answered(name, mistakes):
    book = json.loads(notebook(name))
    for cell in book["cells"]:
        if cell["id"] in [f"x-{exercise.replace('.', '-')}" for exercise in mistakes.split()]:
            cell["source"] = "".join(cell["source"]) + "\nWRONG_ANSWER = True\n"
    return json.dumps(book).encode()


def download(submitters):
    packed = "assignsubmission_file/00_start_here_01_why_distributed_submission.zip"
    return {
        f"{name}_{packed}": zipped({file: answered(file, mistakes) for file in (FIRST, SECOND)})
        for name, mistakes in submitters.items()
    }


def worksheet(number):
    return next(WORKSHEETS.glob(f"{number}-*.csv")).read_text("utf-8")


def uploaded(done, name="week-01"):
    """Return the rows for Moodle by participant number, each as a dictionary."""
    if not (done.out / f"moodle_{name}.csv").exists():
        return {}
    header, *rows = done.rows(f"moodle_{name}.csv")
    return {int("".join(filter(str.isdigit, row[0]))): dict(zip(header, row, strict=True)) for row in rows}


def marks(done, name="week-01"):
    return {key: round(float(row.get("Grade") or row["Bewertung"]), 2) for key, row in uploaded(done, name).items()}


def unchosen(done):
    return [row.learner for row in done.results.unchosen]


@pytest.fixture
def week(grade):
    def run_once(submitters, listed, name="week-01", **more):
        return grade(download(submitters), "--assignment", name, listed=listed, **more)

    return run_once


# ------------------------------------------------------------------------------------------------ Moodle's own files


def test_the_first_download_is_exported_once_the_maximum_agrees(week, grade):
    done = week(MISTAKES, worksheet(1), policy=POLICY)
    assert {int(one.id): one.points for one in done.results.learners} == FIRST_MARKS
    assert (marks(done), done.status) == ({}, 1) and "No marks for week-01 were exported" in done.printed
    done = grade(listed=worksheet(2), lines="Łukasz Żółć,01.2,,,Use `ctx.node_id`.")
    assert (marks(done), done.status) == (FIRST_MARKS, 0)
    assert uploaded(done)[4]["Feedback comments"].split("<br>\n")[:2] == [
        "01.2: Use <code>ctx.node_id</code>.",
        "00.1 2/2 · 00.2 3/3 · 01.2 0/2 · late, −30%",
    ]
    assert "<code>ctx.node_id</code>" in next((done.out / "learners").glob("Łukasz*")).read_text("utf-8")


@pytest.mark.parametrize("number", [3, 4])
def test_the_second_pass_has_only_the_changed_rows_with_the_worksheets_times(number, week):
    week(MISTAKES, worksheet(2), policy=POLICY, lines=PARTIAL_CREDIT)
    done = week(MISTAKES | RESUBMITTED, worksheet(number))
    assert marks(done) == {9: 5.3, 4: 5, 1: 2}
    assert "2026-12-30T02:03:00+01:00" in uploaded(done)[9].values()
    assert unchosen(done) == ["Wei Zhang (5)"] and not done.results.unresolved and not done.results.open
    assert re.search(r"6[.,]00, set in Moodle", done.printed)
    assert "several notebooks" not in done.printed  # The latest version counts, as the instructor expects.


def test_one_choice_keeps_a_mark_from_moodle(week, grade):
    week(MISTAKES, worksheet(2), policy=POLICY, lines=PARTIAL_CREDIT)
    review = Review(week(MISTAKES | RESUBMITTED, worksheet(3)).out)
    assert "Keep 6.00 as the final mark" in review.compare(worksheet(3))
    assert not review.export(worksheet(3), {"Wei Zhang": "keep"}).unchosen and not items.queue(review.desk)
    done = grade()
    assert (done.points["Wei Zhang (5)"], done.status, set(marks(done))) == (6, 0, {9, 4, 1})


@pytest.mark.parametrize("has_earlier_worksheet", [False, True])
def test_a_worksheet_in_another_time_zone_raises_one_question(has_earlier_worksheet, week, grade):
    if has_earlier_worksheet:
        week(MISTAKES, worksheet(2), policy=POLICY, lines=PARTIAL_CREDIT)
    done = week(MISTAKES | RESUBMITTED, worksheet(5), policy=POLICY, lines=PARTIAL_CREDIT)
    [question] = done.results.unresolved
    assert "deadline of 2026-12-21 17:59" in question and "another time zone" in question
    review = Review(done.out)
    assert 'value="UTC-05:00"' in review.page("queue")
    review.post("deadline", {"assignment": "week-01", "key": "lms_time_zone", "value": "UTC-05:00"})
    done = grade(None, "--accept", listed=worksheet(5))
    assert not done.results.unresolved and uploaded(done)[5]["Last modified (grade)"] == "2026-12-29T20:06:00-05:00"
    assert [done.points[name] for name in ("Łukasz Żółć", "Zoë van der Berg", "Wei Zhang (2)")] == [5, 2, 7]
    assert done.points[JOSE] == (5.3 if has_earlier_worksheet else 4.95)


def test_groups_share_their_marks_and_the_ungrouped_learners_are_named(week, grade):
    groups = {"Default group": "01.2", "Team Ä1_1": "00.2 01.2", "Team 2_2": "00.2"}
    done = week(groups, worksheet(6), policy=NEXT_WEEK)
    assert (marks(done), done.status) == ({10: 2, 12: 2, 11: 4, 14: 4, 18: 0, 16: 0, 13: 5, 17: 5, 15: 5}, 0)
    assert "are in no group" in done.printed and "Mia Absent; Łukasz Żółć; نور حداد" in done.printed
    done = grade(listed=worksheet(6).replace('"Team 2",,', '"Team 2",4.50,', 1))
    assert unchosen(done) == ["Wei Zhang (11)"]


def test_an_anonymous_week_joins_the_class_when_its_names_are_revealed(week, grade):
    policy = POLICY.replace(', "01.2"', "") + '[assignments.blind]\nexercises = ["01.2"]\nscale = true\n'
    before = week(MISTAKES, worksheet(2).replace("7.00", "5.00"), policy=policy).column("lesson week-01")
    submitters = {"Participant_23": "", "Participant_19": "01.2"}
    done = week(submitters, worksheet(7), "blind", lines="Participant 19,01.2,,,,,,,1")
    assert marks(done, "blind") == dict.fromkeys(range(19, 28), 0) | {23: 7, 19: 3.5}
    assert done.column("lesson week-01") == before and set(done.column("lesson blind").values()) == {""}
    assert all(len(one.papers) == 1 for one in done.results.learners) and done.status == 0
    assert "reveal the names" in done.printed and "new in the class" not in done.printed
    header, *rows = csv.reader(worksheet(2).splitlines())
    rows = [[f"Participant {int(row[0][-1]) + 18}", *row[1:]] for row in rows]
    done = grade(
        listed="\n".join(",".join(f'"{cell}"' for cell in row) for row in [header, *rows]).replace("\ufeff", "")
    )
    revealed = {name: float(cell) for name, cell in done.column("lesson blind").items() if float(cell)}
    assert revealed == {"Wei Zhang (23)": 2, "Zoë van der Berg": 1} and len(done.results.learners) == 9
    assert sorted(done.column("lesson week-01").values()) == sorted(before.values())
    assert (done.status, done.results.changes) == (0, ())


def test_a_term_can_begin_with_an_anonymous_week(week):
    done = week({"Participant_23": "", "Participant_19": "00.1 00.2"}, worksheet(7), policy=NEXT_WEEK)
    assert (marks(done), done.status) == (dict.fromkeys(range(19, 28), 0) | {23: 7, 19: 2}, 0)


@pytest.mark.parametrize(
    ("key", "value", "late_marks"), [("due", "2026-12-24 23:59", [4, 5, 2]), ("keep_due", "true", [3.6, 3.5, 1.6])]
)
def test_a_deadline_that_was_postponed_in_moodle_costs_nothing_before_one_answer(key, value, late_marks, week, grade):
    done = week(MISTAKES | RESUBMITTED, worksheet(8), policy=POLICY)
    assert (marks(done), done.status) == ({7: 7, 8: 0, 6: 7, 2: 7, 5: 4, 3: 7}, 1)
    assert done.printed.count("implies a deadline of 2026-12-24 08:00 or later") == 1
    review = Review(done.out)
    assert "Which deadline applies?" in review.page("mark", learner=JOSE, assignment="week-01")
    with pytest.raises(LearnerError, match="soon"):
        review.post("deadline", {"assignment": "week-01", "key": "due", "value": "soon"})
    review.post("deadline", {"assignment": "week-01", "key": key, "value": value})
    assert "Which deadline applies?" not in review.page("queue") and not items.queue(review.desk)
    done = grade(listed=worksheet(8))
    assert ([marks(done)[number] for number in (9, 4, 1)], done.status) == (late_marks, 0)


@pytest.mark.parametrize(
    ("status", "finding"),
    [
        ("Submitted for grading - 2 days 8 hours late", ""),
        ("Zur Bewertung abgegeben - 2 Tage 8 Stunden zu spät", ""),
        ("Odevzdáno - 2 dny 8 hodin pozdě", ""),
        ("Submitted for grading - 8 hours 1 min late", "deadline of 2026-12-23 23:59."),
        ("Submitted for grading - 3 days 8 hours late", "between 2026-12-20 23:01 and 2026-12-21 00:00"),
    ],
)
def test_the_delay_in_a_status_reveals_moodles_deadline(status, finding, week):
    header, *rows = worksheet(2).splitlines()
    row = next(row for row in rows if "Łukasz" in row).replace("Submitted for grading - 2 days 8 hours late", status)
    done = week({"Łukasz Żółć_4": ""}, f"{header}\n{row}", policy=POLICY)
    assert finding in done.printed and (done.status, bool(marks(done))) == (bool(finding), not finding)


# ------------------------------------------------------------------------------------------------ comments and marks


@pytest.mark.parametrize("typed", ["", " See me."])
def test_the_comment_of_an_earlier_release_is_replaced_but_not_text_added_to_it(typed, grade):
    lms = model_lms.Moodle(["ann"])
    out = grade({lms.submit("ann"): PARTLY}, listed=lms.download()).out
    old = "00.1 fail: an older wording<br>\n00.2 pass: got &lt;b&gt; &amp; more;&#61;1+1<br>\nA comment, since deleted"
    (out / "moodle_00.csv").write_text(f'Identifier,Full name,Feedback comments\nParticipant 1,ann,"{old}"')
    ledger = json.loads((out / "record/ledger.json").read_text())
    del ledger["has_deliveries"], ledger["rows"]["ann"]["00"]["comments"]
    (out / "record/ledger.json").write_text(json.dumps(ledger))
    lms.edit("ann", mark=3, comment=old + typed)
    grade({lms.submit("ann"): RIGHT}, listed=lms.download())
    lms.upload(out)
    kept = "A comment, since deleted See me.<br>\n" if typed else ""
    assert (lms.mark("ann"), lms.grades["ann"].comment) == (5, f"{kept}00.1 2/2 · 00.2 3/3")


def test_an_unchanged_mark_keeps_the_comment_of_an_earlier_release(grade):
    lms = model_lms.Moodle(["ann", "bob"])
    files = {lms.submit("ann"): PARTLY}
    lms.edit("ann", mark=3, comment=f"00.1 fail: {SUMMARY}<br>00.2 pass: {SUMMARY}".replace("<b>", "&lt;b&gt;"))
    lms.edit("bob", mark=0, comment="<br>".join(f"00.{one} not started: nothing was submitted" for one in (1, 2)))
    assert marks(grade(files, listed=lms.download()), "00") == {}
    done = grade(lines="ann,00,,,Good.", listed=lms.download())
    assert done.moodle("Feedback comments")["Participant 1"].startswith("Good.<br>\n00.1 0/2")


@pytest.mark.parametrize("others", [[], ["bob"]])
def test_a_typed_comment_is_left_out_of_the_table_unless_another_row_needs_the_column(others, grade):
    lms = model_lms.Moodle(["ann", *others])
    typed = "<p>Read <a href='raft.pdf'>this</a> &amp; n &lt; 5.</p>"
    lms.edit("ann", comment=typed)
    done = grade({lms.submit("ann"): RIGHT}, listed=lms.download())
    lms.upload(done.out)
    comment = lms.grades["ann"].comment
    assert lms.mark("ann") == 5 and " ".join(displayed(comment).split()).startswith("Read this & n < 5.")
    assert (comment != typed) == ("not its formatting" in done.printed) == bool(others)


def test_a_file_that_arrives_after_the_upload_needs_a_fresh_worksheet(grade):
    lms = model_lms.Moodle(["ann", "bob"])
    lms.upload(grade({lms.submit("ann"): RIGHT}, listed=lms.download()).out)
    assert "1 mark has not been exported" in grade({f"bob/{FIRST}": RIGHT}).printed
    done = grade(listed=lms.download())
    lms.upload(done.out)
    assert (done.moodle(), lms.mark("bob")) == ({"Participant 2": "5.00"}, 5)


@pytest.mark.parametrize("line", ["ann,00.1,,,,,,,1", "ann,00,,,See me."])
def test_a_decision_after_the_upload_arrives_with_a_fresh_worksheet(line, grade):
    lms = model_lms.Moodle(["ann", "bob"])
    files = {lms.submit("ann"): PARTLY, lms.submit("bob"): RIGHT}
    lms.upload(grade(files, listed=lms.download()).out)
    assert "moodle_00.csv was deleted" in grade(lines=line).printed
    assert "1 mark has not been exported" in grade().printed
    done = grade(listed=lms.download())
    assert list(done.moodle()) == ["Participant 1"]
    lms.upload(done.out)
    assert lms.mark("ann") == 4 or lms.grades["ann"].comment.startswith("See me.")
    assert marks(grade(listed=lms.download()), "00") == {}
    assert not grade().results.reminders


@pytest.mark.parametrize(
    ("maximum", "typed", "lines"),
    [(100, 87.33, ""), (100, 12.01, "ann,00,0.5"), (100, 70, "ann,,0.25"), (7.5, 6.13, ""), (1000, 600.01, "")],
)
def test_a_mark_from_moodle_is_kept_and_explained_with_another_maximum(maximum, typed, lines, grade):
    lms = model_lms.Moodle(["ann"], maximum)
    done = grade({lms.submit("ann"): PARTLY}, policy=f"points = {maximum}", listed=lms.download())
    lms.upload(done.out)
    assert lms.mark("ann") == maximum * 3 / 5
    assert lms.grades["ann"].comment.startswith("00.1 0/2 · 00.2 3/3 · total 3/5, scaled to the maximum<br>")
    lms.edit("ann", mark=typed)
    Review(grade(lines=lines).out).export(lms.download(), {"ann": "keep"})
    done = grade()
    lms.upload(done.out)
    assert (done.status, done.points, lms.mark("ann")) == (0, {"ann": typed}, typed)
    assert f"{typed:g}" in lms.grades["ann"].comment


def test_a_mark_that_moodle_skipped_is_written_again_until_it_arrives(grade):
    lms = model_lms.Moodle(["ann", "bob"])
    out = grade({lms.submit("ann"): RIGHT, lms.submit("bob"): RIGHT}, listed=lms.download()).out
    lms.edit("ann", comment="See me.")
    lms.upload(out)
    done = grade(listed=lms.download())
    assert done.moodle() == {"Participant 1": "5.00"} and "moodle_00.csv: Upload it (1 row)" in done.printed
    lms.upload(out)
    assert "Moodle already has every decided mark." in grade(listed=lms.download()).printed


def test_a_kept_mark_is_questioned_if_the_penalty_that_it_made_up_for_ends(grade):
    lms = model_lms.Canvas({"bob": ("b", "")}, {"00": 5})
    lms.edit("bob", 2.5)
    policy = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.00]\ndue = "2020-01-01"\n'
    done = grade({f"bob/{FIRST}": PARTLY}, "--submitted", "2020-01-02 12:00", policy=policy, listed=lms.download())
    Review(done.out).export(lms.download(), {"bob": "keep"})
    assert grade().points == {"bob": 2.5}
    done = grade(policy=policy.replace("01-01", "01-03"), listed=lms.download())
    assert done.canvas() == {} and "when the work earned 1.5. It now earns 3" in done.printed
    review = Review(done.out)
    review.decide("bob", {"choice": "drop-0"})
    review.export(lms.download(), {"bob": "replace"})
    assert done.canvas() == {"1": "3.00"}


def test_added_points_are_questioned_once_when_a_penalty_ends(grade):
    policy = 'time_zone = "UTC"\nlate_percent = 50\n[assignments.00]\ndue = "2020-01-01"\n'
    grade({f"bob/{FIRST}": PARTLY}, "--submitted", "2020-01-02 12:00", policy=policy, lines="bob,00,1")
    assert grade(policy=policy.replace("01-01", "01-03")).points == {}
    grade(None, "--reconfirm", "bob")
    done = grade()
    assert (done.points, done.status) == ({"bob": 4}, 0)


def test_a_decision_on_a_renamed_assignment_asks_for_the_new_name(grade):
    policy = '[assignments.lab-1]\nexercises = ["00"]\n'
    grade({BOB: PARTLY}, policy=policy, lines="bob,lab-1,1")
    with pytest.raises(LearnerError, match=r"(?s)was renamed.*replace 'lab-1'.*\(intro\)"):
        grade(policy=policy.replace("lab-1", "intro"))
    done = grade(lines="bob,intro,1")
    assert (done.points, done.status) == ({"bob": 4}, 0)


def test_a_mark_that_was_set_back_to_an_earlier_export_counts_as_typed(grade):
    lms = model_lms.Moodle(["ann"])
    grade({lms.submit("ann"): PARTLY}, listed=lms.download())
    lms.upload(grade(lines="ann,00.1,,,,,,,1", listed=lms.download()).out)
    lms.edit("ann", mark=3)
    done = grade(listed=lms.download())
    assert "3.00, set in Moodle" in done.printed and marks(done, "00") == {}


def test_a_mark_returns_to_canvas_after_another_may_have_been_imported(grade):
    listed = "Student,ID,SIS Login ID,Lesson 00 (7)\nbob,2,b,3"
    assert grade({BOB: PARTLY}, listed=listed).canvas() == {}
    assert grade(lines="bob,00,1", listed=listed).canvas() == {"2": "4.00"}
    done = grade(lines="bob,00,0", listed=listed)
    assert (done.canvas(), done.status) == ({}, 1) and "the last file had 4" in done.printed
    assert grade(None, "--accept", listed=listed).canvas() == {"2": "3.00"}


def test_a_kept_mark_is_not_rounded_to_the_graders_points(grade):
    lms = model_lms.Canvas({"bob": ("b", "")}, {"00": 100})
    lms.edit("bob", 77.77)
    review = Review(grade({lms.submit("bob"): RIGHT}, "--scale", listed=lms.download(), lines="bob,00,-9").out)
    review.export(lms.download(), {"bob": "keep"})
    done = grade(listed=lms.download())
    assert (done.points, done.canvas(), done.status) == ({"bob": 3.89}, {}, 0)


def test_a_term_total_that_was_entered_in_canvas_stays(grade):
    grade({ANN: RIGHT, BOB: PARTLY})
    grade({"ann_1_21_b.ipynb": RIGHT_SECOND, "bob_2_22_b.ipynb": RIGHT_SECOND})
    listed = "Student,ID,SIS Login ID,Term total (9)\nann,1,a,100\nbob,2,b,90"
    done = grade(listed=listed)
    assert done.canvas("canvas_term.csv") == {} and "90, set in Canvas" in done.printed
    assert grade(None, "--accept", "bob", listed=listed).canvas("canvas_term.csv") == {"2": "86.67"}
