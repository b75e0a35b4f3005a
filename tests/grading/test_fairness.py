"""The rules combine into marks that an instructor can defend, and no input is dropped silently."""

from __future__ import annotations

import dataclasses
import datetime
import itertools
import random
import re

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading import totals
from labsupport.instructor.grading.intake.instructor import Adjustment
from labsupport.instructor.grading.policy.rules import Assignment, Policy, Rules
from labsupport.instructor.grading.results import Paper
from tests.grading import downloads
from tests.grading.downloads import PARTLY, RIGHT, RIGHT_SECOND, SECOND, notebook
from tests.grading.test_decisions import CANVAS, attempt
from tests.grading.test_term import ANN, BOB, BOB_LATE, DAILY, WORKSHEET, moodle

EXAM = "[assignments.midterm]\nmarks = 'midterm.csv'\npoints = 45\n"


def unchosen(done):
    return [row.learner for row in done.results.differences if row.is_unchosen]


def sheet(status="", time="13 January 2020, 9:00 AM", bobs_status=""):
    return f'{WORKSHEET}Participant 1,ann,"{status}",,,5,"{time}",-\nParticipant 2,bob,"{bobs_status}",,,5,-,-\n'


# ------------------------------------------------------------------------------------------------ lateness


@pytest.mark.parametrize(
    ("status", "mark"),
    [
        ("Submitted for grading - Extension granted until: Tuesday, 14 January 2020, 11:59 PM", "5"),
        ("Ingestuurd\nExtra tijd gegeven tot: zondag, 12 januari 2020, 23:59", "4.5"),
        ("Submitted for grading - 2 days 21 hours late", "3.5"),
        ("Extension granted until: 14 Frimaire 2020, 11:59 PM", ""),
    ],
)
def test_an_extension_in_a_later_moodle_worksheet_applies_and_stays(status, mark, grade):
    grade({moodle("ann", 1): RIGHT}, policy=DAILY, listed=sheet())
    assert grade(listed=sheet(status)).column()["ann"] == mark
    assert grade(listed=sheet().replace("Participant ", "Participant 1")).column()["ann"] == mark


def test_an_override_in_moodle_applies_but_its_common_deadline_is_a_question(grade):
    listed = WORKSHEET.replace("Status,", "Status,Allow submissions from,Due date,Cut-off date,")
    files = {}
    for number, (name, day) in enumerate({"ann": 14, "bob": 12, "cyd": 12}.items(), 1):
        dates = f"1 January 2020 9:00,{day} January 2020 12:00,20 January 2020 9:00"
        listed += f"Participant {number},{name},Submitted,{dates},,,5,13 January 2020 9:00,-\n"
        files[moodle(name, number)] = RIGHT
    assert grade(files, policy=DAILY, listed=listed).points == {"ann": 5}
    assert grade(policy=f"{DAILY}keep_due = true").points == {"ann": 5, "bob": 3.5, "cyd": 3.5}


@pytest.mark.parametrize(("day", "points"), [(13, 5), (28, 3)])
def test_an_extension_in_moodle_applies_to_its_own_milestone(day, points, grade):
    policy = f"{DAILY}exercises = ['00.1']\n[assignments.b]\nexercises = ['00.2']\ndue = '2020-01-25 12:00'"
    listed = sheet(f"Extension granted until: {day} January 2020, 11:59 PM", time=f"{day} January 2020, 9:00 AM")
    assert grade({moodle("ann", 1): RIGHT}, policy=policy, listed=listed).points["ann"] == points


@pytest.mark.parametrize("shorter", ["1 day", "2020-01-11"])
def test_the_longest_of_two_extensions_applies(shorter, grade):
    lines = f"bob,,,,,,5 days\nbob,00,,,,,{shorter}"
    assert grade({attempt("bob", 15): RIGHT}, policy=DAILY, lines=lines).points == {"bob": 5}


def test_an_extension_in_moodle_postpones_a_zero(grade):
    listed = sheet(bobs_status="No submission - Extension granted until: 1 May 2999, 9:00 AM")
    assert grade({moodle("ann", 1): RIGHT}, policy=DAILY, listed=listed).points == {"ann": 3.5}


@pytest.mark.parametrize(
    ("time", "text"),
    [("giovedì, 9 gennaio 2020, 21:15", "5 of 5"), ("27 October 2019, 2:30", "5 of 5"), ("9 Nivôse", "'9 Nivôse' has")],
)
def test_a_time_from_the_lms_is_read_or_quoted(time, text, grade):
    assert text in grade({moodle("ann", 1): RIGHT}, policy=DAILY, listed=sheet(time=time)).printed


@pytest.mark.parametrize(("order", "time"), [("month-day", "1/11/20 9:30"), ("day-month", "11/1/2020 9:30")])
def test_the_policy_settles_the_order_of_day_and_month(order, time, grade):
    with pytest.raises(LearnerError, match="date_order"):
        grade({BOB_LATE: RIGHT}, policy=DAILY, lines=f"bob,00,,,,,,{time}")
    assert grade({BOB_LATE: RIGHT}, policy=f"date_order = '{order}'\n{DAILY}").points == {"bob": 4.5}


def test_an_extension_never_shortens_a_deadline(grade):
    assert grade({attempt("bob"): RIGHT}, policy=DAILY, lines="bob,00,,,,,2020-01-05").points == {"bob": 5}


def test_raw_marks_are_exported_if_the_lms_deducts(grade):
    done = grade({ANN: RIGHT, BOB_LATE: RIGHT}, policy="lms_deducts = true", listed=f"{CANVAS}ann,1,a,\nbob,2,b,")
    assert done.canvas() == {"1": "5.00", "2": "5.00"}
    done = grade(listed=f"{CANVAS}ann,1,a,4\nbob,2,b,4")
    assert (done.canvas(), unchosen(done)) == ({}, ["ann"])
    with pytest.raises(LearnerError, match="pay twice"):
        grade(None, "--late-percent", "10")


@pytest.mark.parametrize(("day", "points", "warning"), [(15, 5.5, "exempt from the late"), (9, 7, "make 7 of 5")])
def test_added_points_keep_their_meaning_with_a_warning_that_is_printed_once(day, points, warning, grade):
    done = grade({attempt("bob", day): PARTLY}, policy=DAILY, lines="bob,00.1,4")
    assert done.points == {"bob": points} and warning in done.printed
    assert warning not in grade().printed and warning in (done.out / "index.html").read_text("utf-8")


def test_better_late_work_does_not_displace_punctual_points(grade):
    policy = "[assignments.both]\nexercises = ['00', '01']\noptional = ['01.1']\nlate_percent = 50"
    before = grade({BOB: RIGHT, BOB_LATE: notebook(SECOND, "WRONG_ANSWER")}, policy=policy).points
    assert grade({BOB_LATE: RIGHT_SECOND}).points == before == {"bob": 8.5}


# ------------------------------------------------------------------------------------------------ totals

NOW = datetime.datetime(2020, 1, 1)


def paper(name, mark, weight, days_left=-1, droppable=True):
    assignment = Assignment(
        "", "", (), name=name, rules=Rules(marks="t", points=100, weight=weight, droppable=droppable)
    )
    return Paper(assignment, (), change=Adjustment(mark=mark), due=NOW + datetime.timedelta(days_left))


@pytest.mark.parametrize("mark", [0, 50])
def test_the_mark_that_costs_the_most_is_dropped(mark):
    papers = [paper("a", 40, weight=6), paper("b", mark, weight=15), paper("c", 100, weight=10)]
    assert totals.total(papers, Policy(drop_lowest=1), NOW)[:2] == (77.5, ("b",))


def test_a_total_is_the_best_allowed_choice_and_never_falls_with_better_work_or_more_time():
    chance = random.Random(1)
    for _ in range(200):
        policy = Policy(drop_lowest=chance.randrange(5))
        papers = [
            paper(name, chance.randrange(0, 91, 10), chance.randint(1, 20), chance.choice([-1, -1, 1]), name != "b")
            for name in "abcde"[: chance.randint(1, 5)]
        ]
        means = []
        for size in range(len(papers)):
            for kept in itertools.combinations(papers, size + 1):
                dropped = [one.lesson.name for one in papers if one not in kept and one.due < NOW]
                if len(dropped) <= policy.drop_lowest and "b" not in dropped:
                    weighted = sum(one.points * one.lesson.rules.weight for one in kept)
                    means.append(weighted / sum(one.lesson.rules.weight for one in kept))
        percent = totals.total(papers, policy, NOW).percent
        assert percent == pytest.approx(max(means), abs=0.0051)
        for change in ({"change": Adjustment(mark=papers[0].points + 10)}, {"due": NOW}):
            improved = [dataclasses.replace(papers[0], **change), *papers[1:]]
            assert totals.total(improved, policy, NOW).percent >= percent


def test_an_exam_takes_its_marks_from_a_table(grade):
    def gradebook(anns_mark=""):
        header = "Student,ID,SIS Login ID,00 Start here (5),midterm (6)\nPoints Possible,,,5,45\n"
        return f"{header}ann,1,a,5,{anns_mark}\nbob,2,b,0,\ncyd,3,c,0,"

    done = grade({ANN: RIGHT}, policy=EXAM, listed=gradebook())
    assert done.status == 0 and "midterm has no marks yet" in done.printed
    table = done.out / "midterm.csv"
    table.write_text("learner,mark,comment\nann,35,well argued\n2,EX\ncid,9")
    done = grade(listed=gradebook())
    assert done.column("term percent") == {"ann": "80.0", "bob": "0.0", "cyd": ""}
    assert done.canvas("canvas_midterm.csv") == {"1": "35.00"} and "cid: is listed in midterm.csv" in done.printed
    page = (done.out / "learners" / "ann_1.html").read_text("utf-8")
    assert "well argued" in page and "midterm with the weight 45" in page
    table.write_text("learner,mark\nann,3\n2,EX")
    done = grade(lines="cyd,midterm,,,,,,,9", listed=gradebook(35))
    assert (done.canvas("canvas_midterm.csv"), unchosen(done), done.status) == ({"3": "9.00"}, ["ann"], 1)
    done = grade(None, "--accept", "midterm", "--repeat", listed=gradebook(35))
    assert (done.canvas("canvas_midterm.csv"), done.status) == ({"1": "3.00", "3": "9.00"}, 0)
    for rows, message in [("ann,46", "0 to 45"), ("ann,1\nann,2", "repeats"), ("ann,1\n1,2", "one learner")]:
        table.write_text(f"learner,mark\n{rows}")
        with pytest.raises(LearnerError, match=message):
            grade()
    table.unlink()
    with pytest.raises(LearnerError, match="cannot be opened"):
        grade()


def test_a_table_with_two_possible_columns_of_marks_is_refused(grade):
    table = grade({ANN: RIGHT}, policy=EXAM).out / "midterm.csv"
    table.write_text("name,points,score\nann,45,20")
    with pytest.raises(LearnerError, match="points and score"):
        grade()
    for text in ("name,points,mark\nann,45,20", "name,score,grade\nann,20,C"):
        table.write_text(text)
        assert grade().points == {"ann": 25}


# ------------------------------------------------------------------------------------------------ the command


def test_validation_prints_what_to_create_in_the_lms(grade):
    printed = grade(policy=DAILY + EXAM).printed
    assert re.search(r"00 Start here .* 5 +2020-01-10 12:00 CET +10%\nmidterm .* 45 +none +90%", printed)


def test_a_notebook_of_another_week_is_named_until_it_is_graded(grade):
    extra = {"ann_1_15_catchup.ipynb": RIGHT}
    done = grade({ANN: RIGHT_SECOND} | extra, "--assignment", "01")
    assert "catchup.ipynb answers lesson 00" in done.printed and "catchup" in str(done.rows("submissions.csv"))
    done = grade(extra)
    assert done.points == {"ann": 15} and "does not count" not in str(done.results.warnings)


def test_unassigned_exercises_are_noted_only_if_the_command_names_no_assignment(grade):
    named = grade({ANN: RIGHT}, "--assignment", "a", policy="[assignments.a]\nexercises = ['00.1']")
    assert "No assignment" not in named.printed
    unnamed = grade({ANN: RIGHT})
    assert "No assignment in term.toml includes 00.2." in unnamed.printed
    assert named.points == unnamed.points == {"ann": 2}


def test_a_forgotten_assignment_option_can_be_added_and_taken_back(grade):
    policy = "[assignments.a]\nexercises = ['00.1']\n[assignments.b]\nexercises = ['00.2']"
    grade({ANN: PARTLY}, "--assignment", "a", policy=policy)
    assert "counts for a and b" in grade({ANN: RIGHT}).printed
    done = grade({ANN: RIGHT}, "--assignment", "b")
    assert [(one.before, one.after) for one in done.results.changes] == [("2 of 2", "0 of 2")]
    assert done.points == grade({ANN: RIGHT}).points == {"ann": 3}
    assert grade({ANN: RIGHT}, "--assignment", "a").points == {"ann": 5}


@pytest.mark.parametrize("option", ["--changes", "--class", "--submitted"])
def test_a_second_table_or_time_is_refused(option, grade, capsys):
    with pytest.raises(SystemExit):
        grade(None, option, "one", option, "two")
    assert f"{option} was given twice" in capsys.readouterr().err


def test_a_learner_to_regrade_can_be_named_in_any_order(grade, monkeypatch):
    grade({"Ames, Ada/a.ipynb": PARTLY})
    monkeypatch.setattr(downloads, "OUTCOMES", {})
    assert grade(None, "--learner", "Ada Ames").points == {"Ames, Ada": 5}


def test_feedback_shows_only_the_seed_of_its_own_lesson(grade, monkeypatch):
    seeds = set()
    execute = downloads.InProcessPool.run

    def record(pool, orders):
        seeds.update((exercise[:2], order.seed) for order in orders.values() for exercise in order.exercises)
        return execute(pool, orders)

    monkeypatch.setattr(downloads.InProcessPool, "run", record)
    monkeypatch.setattr("secrets.randbelow", lambda limit: 1)
    done = grade({ANN: PARTLY, "ann_1_12_b.ipynb": notebook(SECOND, "WRONG_ANSWER")})
    (_, first), (_, second) = sorted(seeds)  # The reference solutions ran with the same two seeds.
    [page] = done.feedback().values()
    assert [str(seed).encode() in page for seed in (first, second, done.results.seed)] == [True, False, False]
