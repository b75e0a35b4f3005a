"""A results folder is used from week to week: no mark changes without a reason, and every file is accounted for."""

from __future__ import annotations

import json
import shutil

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.reports.moodle import ZERO
from tests.grading import crashes, downloads
from tests.grading.downloads import FIRST, HEADER, PARTLY, RIGHT, RIGHT_SECOND, SECOND, UNJUDGED, notebook, run, zipped
from tests.grading.review.serving import Review
from tests.grading.test_formats import contents, old_folder
from tests.grading.test_lms_exports import CANVAS_TWO, gradebook

CLASS = "learner,id\nann,1\nbob,2\n"
PAIR = "learner,id,group\nann,1,Pair 1\nbob,2,Pair 1\ncyd,3,\n"
ANN = "ann_1_11_work.ipynb"
BOB = "bob_2_12_work.ipynb"
BOB_LATE = "bob_LATE_2_13_work.ipynb"
NEW_PAIR = "learner,id,group\nann,1,A\nbob,2,\ncyd,3,A\n"
EARLY = "Lab_bob_attempt_2020-01-01-09-00-00_a.ipynb"
DAILY = 'time_zone = "Europe/Berlin"\nlate_percent_per_day = 10\n[assignments.00]\ndue = "2020-01-10 12:00"\n'
WORKSHEET = "Identifier,Full name,Status,Group,Grade,Maximum Grade,Last modified (submission),Last modified (grade)\n"
GRADEBOOK = "Student,ID,SIS Login ID\nann,1,ann\nbob,2,bob\n"


def moodle(name, number):
    return f"{name}_{number}_assignsubmission_file/work.ipynb"


# ------------------------------------------------------------------------------------------------ the record


@pytest.mark.parametrize("listed", ["", CLASS])
def test_a_late_file_is_the_only_one_judged_and_keeps_the_other_marks(listed, grade, monkeypatch):
    grade({ANN: PARTLY}, "--late-percent", "20", listed=listed)
    monkeypatch.setattr(downloads, "OUTCOMES", {})  # Judging Ann's file again would now raise her mark.
    done = grade({BOB_LATE: RIGHT})
    assert (done.column(), done.status) == ({"ann": "3", "bob": "4"}, 0)
    assert [(one.learner, one.after) for one in done.results.changes] == [("bob", "4 of 5")]
    assert "No mark has changed." in grade().printed


def test_options_persist_and_a_later_week_leaves_earlier_ones_alone(grade):
    grade({BOB_LATE: RIGHT}, "--late-percent", "20")
    assert grade({BOB_LATE: RIGHT}, "--only", "00.1", "--learner", "bob").column() == {"bob": "4"}
    grade({BOB_LATE: RIGHT_SECOND}, "--late-percent", "50")
    done = grade()
    assert (done.column(), done.column("lesson 01")) == ({"bob": "4"}, {"bob": "5"})


def test_a_missed_week_counts_without_a_class_list(grade):
    grade({ANN: RIGHT, BOB: RIGHT})
    done = grade({ANN: RIGHT_SECOND})
    assert done.column("of") == {"ann": "15", "bob": "15"}
    assert not grade(listed=GRADEBOOK).canvas("canvas_term.csv")  # Canvas would count a new column in its own total.
    with_column = GRADEBOOK.replace("Login ID", "Login ID,Term total (9)")
    assert grade(listed=with_column).canvas("canvas_term.csv") == {"1": "100.00", "2": "33.33"}


def test_one_learner_who_works_ahead_causes_no_zeros(grade):
    grade({f"{name}/{FIRST}": RIGHT for name in "abcde"})
    assert grade({f"a/{SECOND}": RIGHT_SECOND}).column("lesson 01") == dict.fromkeys("bcde", "") | {"a": "10"}
    assert grade(None, "--lesson", "01").column("lesson 01") == dict.fromkeys("bcde", "0") | {"a": "10"}


def test_a_moved_results_folder_keeps_its_marks_and_its_permissions(grade, tmp_path):
    grade({ANN: PARTLY}, listed=CLASS)
    out = shutil.copytree(tmp_path / "out", tmp_path / "moved" / "out")
    private = [path for path in out.rglob("*") if path.is_file()]
    for path in private:
        path.chmod(0o600)
    done = run(out.parent, {ANN: RIGHT}, "--partial")
    assert done.column() == {"ann": "5", "bob": "0"}
    assert {path.stat().st_mode & 0o777 for path in private} == {0o600}


def test_a_growing_folder_is_stored_once_and_a_renamed_file_needs_replace(tmp_path):
    run(tmp_path, {f"ann/{FIRST}": RIGHT}, listed=CLASS)
    run(tmp_path, {f"laptop/{FIRST}": PARTLY})
    assert len(list(tmp_path.glob("out/record/**/*.ipynb"))) == 2
    (tmp_path / "in" / "laptop").rename(tmp_path / "in" / "bob")
    assert "--replace" in run(tmp_path, {}).printed
    assert run(tmp_path, {}, "--replace").column() == {"ann": "5", "bob": "3"}


def test_a_wrong_download_can_be_removed_with_its_exports(tmp_path):
    run(tmp_path, {"a.zip": zipped({ANN: RIGHT})}, place="a.zip")
    run(tmp_path, {"b.zip": zipped({BOB: RIGHT_SECOND})}, place="b.zip")
    assert run(tmp_path, {}, place=None, listed=GRADEBOOK).canvas("canvas_01.csv")["2"] == "10.00"
    done = run(tmp_path, {}, "--remove", str(tmp_path / "in" / "b.zip"), place=None)
    assert (done.points, list(done.out.glob("*_01.*"))) == ({"ann": 5, "bob": 0}, [])
    assert "delete it in the LMS" in done.printed


def test_a_missing_copy_is_an_error_and_not_a_zero(grade, tmp_path):
    grade({ANN: RIGHT})
    next(tmp_path.glob("out/record/**/*.ipynb")).unlink()
    with pytest.raises(LearnerError, match="missing from the term's record"):
        grade()
    assert grade({ANN: RIGHT}).points == {"ann": 5}


@pytest.mark.parametrize(
    ("policy", "flags"),
    [("weigth = 1", []), ("groups = [['ann', 'eve']]", []), ("", ["--accept", "eve"]), ("", ["--remove", "x.zip"])],
)
def test_a_mistake_changes_nothing(policy, flags, grade):
    out = grade({ANN: RIGHT}).out
    (out / "term.toml").write_text(policy)
    before = contents(out)
    with pytest.raises(LearnerError):
        grade({BOB: RIGHT}, "--partial", *flags)
    # The journal may have cached the contents of the new file.
    assert contents(out) | {"journal.jsonl": b""} == before | {"journal.jsonl": b""}


@pytest.mark.parametrize("start", ["term", "format 3", pytest.param("empty", marks=pytest.mark.long)])
def test_a_grader_that_is_killed_before_any_write_loses_nothing(start, tmp_path):
    if start == "format 3":
        old_folder(3, tmp_path)
        shutil.rmtree(tmp_path / "in")
    elif start == "term":
        run(tmp_path, {ANN: PARTLY, BOB_LATE: RIGHT}, changes=f"{HEADER}ann,00,1")
    with crashes.captured(tmp_path / "out", lambda number: True) as states:
        whole = run(tmp_path, {"ann_1_14_work.ipynb": RIGHT}, "--late-percent", "20")

    def outcome(done):
        history = [row[1:] for row in done.rows("history.csv")]
        # After a kill, the grader cannot tell whether its tables were edited, so it copies them.
        files = {name for name in contents(done.out) if not name.startswith("backups/")}
        return done.rows("grades.csv"), history, len(done.results.changes), files

    expected = outcome(whole)
    assert len(states) > 10
    for state in states:
        crashes.restore(state, whole.out)
        assert outcome(run(tmp_path, {}, "--late-percent", "20")) == expected, state.name


# ------------------------------------------------------------------------------------------------ lower and typed marks


def test_a_lower_mark_needs_a_choice_even_if_the_learner_and_the_assignment_are_renamed(grade):
    header = "Student,ID,SIS Login ID,Lesson 00 (7)\n"
    grade({"roebob_LATE_2_13_a.ipynb": RIGHT}, listed=f'{header}"Roe, Bob",2,b,')
    policy = "late_percent = 20\n[assignments.intro]\nexercises = ['00']\ncanvas_column = 'Lesson 00'"
    listed = f'{header}"Smith, Bob",2,b,5.00'
    done = grade(policy=policy, listed=listed)
    assert "5 of 5 -> 4 of 5: term.toml: late_percent changed" in done.printed and "No: lower" in done.printed
    assert (done.status, list(done.out.glob("canvas*"))) == (1, [])
    assert grade(policy=f"accept_changes = true\n{policy}", listed=listed).canvas("canvas_intro.csv") == {"2": "4.00"}


@pytest.mark.parametrize(("flags", "lines", "mark"), [(["--accept", "4103:00"], "", "3.00"), ([], "4103,00,1.5", None)])
def test_a_mark_that_was_corrected_in_canvas_is_not_overwritten(flags, lines, mark, grade):
    done = grade(CANVAS_TWO | {"cedarlena_4103_9_a.ipynb": PARTLY}, listed=gradebook(cedar="4.50"))
    assert (done.status, list(done.canvas())) == (1, ["4101", "4102"])
    assert "4.50, set in Canvas" in done.printed
    done = grade(None, *flags, lines=lines, listed=gradebook(cedar="4.50"))
    assert (done.canvas().get("4103"), done.status) == (mark, 0)


@pytest.mark.usefixtures("small_course")
def test_a_class_list_that_joins_two_spellings_keeps_the_reported_mark_on_record(grade):
    grade({"roebob_2_13_a.ipynb": RIGHT})
    grade({"Bob Roe/a.ipynb": PARTLY})
    done = grade(None, "--remove", "roebob_2_13_a.ipynb", listed='learner,id\n"Roe, Bob",2')
    assert [(one.before, one.after) for one in Review(done.out).export().fallen] == [("5", "3")]


def test_the_graders_own_earlier_export_is_no_conflict(grade):
    grade({"cedarlena_4103_9_a.ipynb": PARTLY}, "--scale", listed=gradebook(maximum="100"))
    done = grade({"cedarlena_4103_10_a.ipynb": RIGHT}, listed=gradebook(maximum="100", cedar="60"))
    assert (done.canvas()["4103"], done.status) == ("100.00", 0)


# ------------------------------------------------------------------------------------------------ decisions


@pytest.mark.parametrize("scope", ["00", "00.1", ""])
@pytest.mark.parametrize("runs_between", [0, 1])
def test_better_work_raises_a_question_about_added_points(scope, runs_between, grade):
    grade({ANN: PARTLY})
    for _ in range(runs_between):
        assert grade({"ann_1_20_same.ipynb": PARTLY}, lines=f"ann,{scope},2,,marked").points == {"ann": 5}
    assert grade({ANN: RIGHT}, lines=f"ann,{scope},2,,reworded").points == {}
    grade(None, "--reconfirm", "ann:00")
    assert grade().points == {"ann": 7}
    assert grade(lines="").points == {"ann": 5}


def test_points_for_all_assignments_raise_a_question_in_each_one_whose_work_has_improved(grade):
    def undecided(done):
        return [paper.lesson.name for _, paper in done.results.all_papers if paper.open]

    second = ANN.replace(FIRST, SECOND).replace("_1_", "_1_9")
    grade({ANN: PARTLY, second: notebook(SECOND, "WRONG_ANSWER")}, lines="ann,,2")
    assert undecided(grade({ANN: RIGHT})) == ["00"]
    assert undecided(grade({second: RIGHT_SECOND})) == ["00", "01"]
    assert undecided(grade(None, "--reconfirm", "ann:00")) == ["01"]
    assert undecided(grade()) == ["01"]
    assert undecided(grade(None, "--reconfirm", "ann:01")) == []


def test_a_groups_added_points_raise_a_question_only_for_the_member_with_an_extension(grade):
    late = {"Lab_Pair 1_attempt_2020-01-11-09-00-00_a.ipynb": PARTLY}
    assert grade(late, policy=DAILY, listed=PAIR, lines="Pair 1,00,1").points == {"ann": 3.7, "bob": 3.7, "cyd": 0}
    assert grade(lines="Pair 1,00,1\nbob,00,,,,,2 days").points == {"ann": 3.7, "cyd": 0}
    grade(None, "--reconfirm", "bob:00")
    assert grade().points == {"ann": 3.7, "bob": 4, "cyd": 0}


def test_points_for_an_unreadable_file_end_with_the_resubmission(grade):
    assert grade({ANN: b""}, lines="1,,,,moved to section B").status == 1
    assert grade(lines="1,00,5").points == {"ann": 5}
    assert grade({ANN: RIGHT}).points == {}
    assert grade(lines="").points == {"ann": 5}


def test_a_decided_answer_without_a_verdict_is_not_judged_again(grade, monkeypatch):
    grade({ANN: UNJUDGED, BOB: notebook(FIRST, "NO_VERDICT", version=1)})
    monkeypatch.setattr(downloads, "OUTCOMES", {})
    assert grade(lines="ann,00.1,1").points == {"ann": 4, "bob": 5}


# ------------------------------------------------------------------------------------------------ zeros


@pytest.mark.parametrize("data", [RIGHT_SECOND[:2000], b""], ids=["truncated", "empty"])
@pytest.mark.parametrize("arrival", ["together", "weekly", "alone"])
def test_an_unreadable_file_holds_back_the_zero_that_it_may_explain(data, arrival, grade):
    first = {"ann/week1.ipynb": RIGHT, "bob/week1.ipynb": PARTLY, "cyd/week1.ipynb": RIGHT}
    second = {"ann/week2.ipynb": RIGHT_SECOND, "cyd/week2.ipynb": RIGHT_SECOND}
    broken = {"bob/week2.ipynb": data}
    batches = {
        "together": [first | second | broken],
        "weekly": [first, second | broken],
        "alone": [broken, first, second],
    }
    for files in batches[arrival]:
        done = grade(files)
    assert (done.column()["bob"], done.column("lesson 01")["bob"], done.status) == ("3", "", 1)


def test_an_unknown_lesson_is_not_filed_under_another(grade):
    foreign = json.dumps({"nbformat": 4, "cells": [{"cell_type": "code", "source": "token = 1"}]}).encode()
    done = grade({"ann_1_11_50_tokens.ipynb": foreign}, listed=CLASS)
    assert (done.status, list(done.out.glob("*_00.*"))) == (1, []) and "--extra" in done.printed


@pytest.mark.parametrize(("groups", "mark"), [("true", "5"), ("false", "0"), ("[['ann', 2]]", "5")])
def test_a_partner_has_no_final_zero_until_the_policy_says_how_groups_work(groups, mark, grade):
    assert grade({ANN: RIGHT}, listed=PAIR).column() == {"ann": "5", "bob": "", "cyd": "0"}
    done = grade(policy=f"[assignments.00]\ngroups = {groups}")
    assert done.column() == {"ann": "5", "bob": mark, "cyd": "0"}


def test_new_groups_and_a_learner_who_has_left_change_no_earlier_mark(grade):
    before = grade({ANN: RIGHT, "dan_4_1_a.ipynb": PARTLY}, listed=f"{PAIR}dan,4,", policy="groups = true").column()
    done = grade({ANN: RIGHT_SECOND}, listed="learner,id,group\nann,1,A\nbob,2,\ncyd,3,A\n")
    assert (done.column(), done.status) == (before, 0)
    assert done.column("lesson 01") == {"ann": "10", "bob": "0", "cyd": "10", "dan": ""}


@pytest.mark.parametrize(
    ("lines", "points"),
    [
        ("laptop,,,,,ann\nlaptop,,,,,bob", {"ann": 15, "bob": 15}),
        ("laptop,,,,,ann; bob\nlaptop,00,-1", {"ann": 14, "bob": 14}),
        ("laptop,00,,,,ann\nlaptop,01,,,,bob", {"ann": 5, "bob": 10}),
    ],
)
def test_belongs_to_names_several_authors_and_respects_its_lesson(lines, points, grade):
    done = grade({f"laptop/{FIRST}": RIGHT, f"laptop/{SECOND}": RIGHT_SECOND}, listed=CLASS, lines=lines)
    assert (done.points, done.status) == (points, 0)


def test_a_groups_feedback_shows_no_personal_comment(grade):
    rows = "".join(f"Participant {number},{name},,Team A,,5,-,-\n" for number, name in enumerate(["ann", "bob"], 1))
    done = grade({moodle("Team A", 7): PARTLY}, listed=WORKSHEET + rows, lines="Team A,00,1\nann,00,1,,was in hospital")
    assert done.moodle() == {"Participant 1": "5.00", "Participant 2": "4.00"}
    [page] = done.feedback().values()
    assert b"hospital" not in page


# ------------------------------------------------------------------------------------------------ the policy


@pytest.mark.parametrize(
    ("name", "flags", "lines", "mark"),
    [
        ("4711-90210 - bob - Jan 11, 2020 915 PM/a.ipynb", [], "", "4"),
        ("4711-90210 - bob - 11 January 2020 10_01 - 1 January 2020.ipynb", [], "", "4.5"),
        ("Lab_bob_attempt_2020-01-13-09-00-00_a.ipynb", [], "bob,00,,,,,12 Jan 2020", "4.5"),
        (BOB, [], "", "5"),
        (BOB_LATE, [], "", ""),
        ("bob_LATE_2_13_x_attempt_2020-01-01-09-00-00_a.ipynb", [], "", ""),
        (BOB_LATE, [], "bob,00,,,,,,2020-01-12 08:00", "4"),
        (BOB_LATE, [], "bob,00,,no", "5"),
        ("bob/a.ipynb", ["--submitted", "2020-01-10 13:00"], "", "4.5"),
        ("bob/a.ipynb", [], "", "5"),
    ],
)
def test_the_time_comes_from_the_lms_or_the_instructor(name, flags, lines, mark, grade):
    assert grade({name: RIGHT}, *flags, policy=DAILY, lines=lines).column() == {"bob": mark}


def test_a_stated_time_does_not_pass_to_a_resubmission(grade):
    assert grade({BOB_LATE: PARTLY}, policy=DAILY, lines="bob,00,,,,,,2020-01-10 13:00").points == {"bob": 2.7}
    assert "with v2 in the column version" in grade({BOB_LATE: RIGHT}).printed


def test_each_moodle_assignment_keeps_its_own_worksheet_and_times(grade):
    def sheet(first, maximum, day, mark=""):
        ann = f'Participant {first},ann,,,{mark},{maximum},"{day} January 2020, 9:00 AM",-\n'
        return f"{WORKSHEET}{ann}Participant {first + 1},bob,,,,{maximum},-,-\n"

    grade({moodle("ann", 1): PARTLY}, policy=DAILY, listed=sheet(1, 5, day=11))
    done = grade({moodle("ann", 3): RIGHT_SECOND}, listed=sheet(3, 10, day=20))
    assert (done.moodle(), done.status) == ({"Participant 1": "2.70", "Participant 2": ZERO}, 0)
    assert grade({moodle("ann", 1): RIGHT}).column()["ann"] == ""
    assert grade({moodle("ann", 1): RIGHT}, listed=sheet(1, 5, day=11)).column()["ann"] == ""
    done = grade({moodle("ann", 1): RIGHT}, listed=sheet(1, 5, day=12, mark="2.70"))
    assert done.moodle()["Participant 1"] == "4.00"
    assert done.moodle(name="moodle_01.csv") == {"Participant 3": "10.00", "Participant 4": ZERO}
    assert "5.00, set in Moodle" in grade(listed=sheet(1, 5, day=12, mark="5.00")).printed


def test_nobody_gets_a_zero_before_their_deadline(grade):
    assert grade({ANN: RIGHT}, listed=GRADEBOOK, policy=DAILY, lines="bob,00,,,,,2999-01-01").canvas() == {"1": "5.00"}


def test_milestones_of_one_lesson_are_separate_assignments(grade):
    policy = "[assignments.a]\nexercises = ['00.1']\n[assignments.b]\nexercises = ['00.2']"
    grade({ANN: PARTLY}, "--assignment", "a", policy=policy, lines="ann,a,1")
    done = grade({ANN: RIGHT}, "--assignment", "b")
    assert (done.column("lesson a"), done.column("lesson b")) == ({"ann": "1"}, {"ann": "3"})


@pytest.mark.parametrize(("lines", "mark"), [("", "8.00"), ("bob,both,1\nbob,00,1", "10.00"), ("bob,01,EX", "9.00")])
def test_an_assignment_of_two_lessons_has_one_mark(lines, mark, grade):
    policy = "[assignments.both]\nexercises = ['00', '01']\nlate_percent = 50"
    done = grade({BOB: PARTLY, BOB_LATE: RIGHT_SECOND}, policy=policy, lines=lines, listed=GRADEBOOK)
    assert done.canvas("canvas_both.csv")["2"] == mark


@pytest.mark.parametrize(
    ("policy", "lines", "percent"),
    [
        ("[assignments.00]\nweight = 3\n[assignments.01]\nweight = 1", "", 70),
        ("drop_lowest = 5", "", 100),
        ("drop_lowest = 1\n[assignments.00]\ndroppable = false", "", 86.67),
        ("[assignments.00]\noptional = ['00.1']", "", 100),
        ("[assignments.01]\noptional = ['01.3']", "", 80),
        ("[assignments.01]\nweight = 0", "", 60),
        ("", "ann,00.1,EX", 100),
        ("", "ann,00.2,EX", 66.67),
    ],
)
def test_the_term_total_follows_the_policy(policy, lines, percent, grade):
    done = grade({f"ann/{FIRST}": PARTLY, f"ann/{SECOND}": RIGHT_SECOND}, policy=policy, lines=lines)
    assert json.loads((done.out / "grades.json").read_text())["totals"][0]["percent"] == percent
    assert f">{percent}%<" in (done.out / "index.html").read_text("utf-8")


# ------------------------------------------------------------------------------------------------ later arrivals


@pytest.mark.parametrize("first", [BOB, EARLY])
def test_the_time_of_a_late_resubmission_leaves_the_punctual_version_alone(first, grade):
    grade({first: PARTLY}, policy=DAILY, listed=CLASS)
    grade({BOB_LATE: RIGHT})
    assert grade(lines="bob,00,,,,,,2020-01-18 11:00").column()["bob"] == "3"
    assert grade(lines="bob,00,,,,,,2020-01-11 11:00").column()["bob"] == "4.5"


def test_the_time_of_a_late_lesson_leaves_the_rest_of_its_assignment_alone(grade):
    policy = f"{DAILY}exercises = ['00', '01']"
    done = grade({BOB: RIGHT, BOB_LATE: RIGHT_SECOND}, policy=policy, lines="bob,00,,,,,,2020-01-11 11:00")
    assert done.points == {"bob": 14}


def test_a_changed_time_stays_with_its_version(grade):
    grade({BOB_LATE: PARTLY}, policy=DAILY, lines="bob,00,,,,,,2020-01-11 11:00")
    grade({BOB_LATE: RIGHT})
    done = grade(lines="bob,00,,,,,,2020-01-18 11:00")
    assert done.column() == {"bob": ""} and "with v2 in the column version" in done.printed


@pytest.mark.parametrize(("version", "mark"), [(0, "2.5"), (1, "")])
def test_late_work_does_not_become_punctual_as_an_attachment_to_the_next_assignment(version, mark, grade):
    grade({ANN: RIGHT, BOB_LATE: RIGHT}, "--late-percent", "50")
    done = grade({ANN: RIGHT_SECOND, BOB: RIGHT_SECOND, "bob_2_14_old.ipynb": notebook(version=version)})
    assert done.column()["bob"] == mark
    assert grade(lines="bob,00,,yes").column()["bob"] == "2.5"


@pytest.mark.parametrize(
    "files",
    [
        {f"bob/{EARLY}": RIGHT, "ann/a.ipynb": RIGHT},
        {f"bob_2_assignsubmission_file/{EARLY}": RIGHT},
        {"bob_LATE_2_13_a.zip": zipped({EARLY: RIGHT})},
        {"bob.zip": zipped({EARLY: RIGHT}), "ann.zip": zipped({"a.ipynb": RIGHT})},
    ],
)
def test_a_name_that_the_learner_chose_states_no_time(files, grade):
    done = grade(files, policy=DAILY, listed=CLASS)
    assert not any(row[3].startswith("2020") for row in done.rows("submissions.csv"))


def test_a_deadline_anywhere_on_earth_is_not_the_time_zone_of_the_lms(grade):
    policy = 'late_percent = 50\n[assignments.00]\ndue = "2019-12-31 23:59 AoE"'
    done = grade({EARLY: RIGHT}, policy=policy)
    assert done.column() == {"bob": ""} and "time_zone" in done.printed
    assert grade(policy=f'time_zone = "Europe/Berlin"\n{policy}').column() == {"bob": "5"}


def test_a_renamed_file_keeps_its_stated_time(grade):
    grade({"laptop/a.ipynb": RIGHT}, "--submitted", "2020-01-11 11:00", policy=DAILY)
    assert grade({"bob/a.ipynb": RIGHT}, "--replace").column() == {"bob": "4.5"}
    with pytest.raises(LearnerError, match="would lose the times"):
        grade({"bob/a.ipynb": RIGHT, "ann/a.ipynb": PARTLY}, "--replace")


def test_a_late_file_counts_for_the_group_of_its_own_week(grade):
    grade({ANN: PARTLY}, listed=PAIR, policy="groups = true")
    grade({ANN: RIGHT_SECOND}, listed=NEW_PAIR)
    assert grade({ANN: RIGHT}).column() == {"ann": "5", "bob": "5", "cyd": "0"}
    assert grade({ANN: PARTLY}, listed=NEW_PAIR).column() == {"ann": "5", "bob": "0", "cyd": "5"}


def test_a_growing_folder_keeps_the_groups_of_earlier_weeks(grade, tmp_path):
    grade(policy="groups = true")
    run(tmp_path, {f"ann/{FIRST}": RIGHT}, listed=PAIR)
    done = run(tmp_path, {f"ann/{SECOND}": RIGHT_SECOND}, listed=NEW_PAIR)
    assert done.points == {"ann": 15, "bob": 5, "cyd": 10}


def test_a_new_assignment_never_damages_a_policy_with_dotted_keys(grade, tmp_path):
    policy = "assignments.a.exercises = ['00.1']\nassignments.b.exercises = ['00.2']\nlate_percent = 10\n"
    with pytest.raises(LearnerError, match="use table headers"):
        grade({ANN: RIGHT_SECOND}, policy=policy)
    assert (tmp_path / "out" / "term.toml").read_text() == policy


def test_a_mistyped_class_list_is_not_replaced_by_the_previous_one(grade):
    grade({ANN: RIGHT}, listed=CLASS)
    with pytest.raises(LearnerError, match=r"clas\.csv"):
        grade(policy='class_list = "../clas.csv"')


def test_added_points_are_still_questioned_after_the_mark_was_undecided(grade, monkeypatch):
    grade({BOB_LATE: PARTLY}, lines="bob,00,2")
    monkeypatch.setattr(downloads, "OUTCOMES", {})
    assert grade(None, "--learner", "bob", policy=DAILY).points == {}
    assert "you added 2 points to 00 when the work earned 3" in grade(lines="bob,00,2,no").printed


def test_only_does_not_shrink_an_assignment_and_says_so(grade):
    grade({ANN: RIGHT})
    done = grade(None, "--only", "00.1")
    assert done.points == {"ann": 5} and "term.toml still includes 00.2." in done.printed


def test_a_check_without_a_result_comes_with_the_advice_to_repeat_it(grade):
    assert "To repeat a check that gave no result" in grade({ANN: UNJUDGED}).printed
