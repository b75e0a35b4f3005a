"""The exports follow the rules of Canvas's and Moodle's importers, and contain only final marks."""

from __future__ import annotations

import html
import io
import json
import re
import tarfile
import zipfile

import nbformat
import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading.reports import canvas
from labsupport.instructor.grading.reports.moodle import ZERO
from labsupport.lessons import catalogue
from tests.grading import model_lms
from tests.grading.downloads import (
    FIRST,
    PARTLY,
    RIGHT,
    RIGHT_SECOND,
    SECOND,
    SUMMARY,
    UNJUDGED,
    UNTOUCHED,
    run,
    tarred,
    zipped,
)

CHANGES = "learner,lesson,points,late,comment\n"
CANVAS_TWO = {f"ambertessa_4101_90001_{FIRST}": RIGHT, f"birchomar_LATE_4102_90002_{FIRST}": PARTLY}
MOODLE_TWO = {
    f"Tessa Amber_17_assignsubmission_file/{FIRST}": RIGHT,
    f"Omar Birch_18_assignsubmission_file/{FIRST}": PARTLY,
}
MOODLE_GROUPS = {
    f"Team A_7_assignsubmission_file/{FIRST}": RIGHT,
    f"Default group_assignsubmission_file/{FIRST}": PARTLY,
}
WORKSHEET = "Identifier,Full name,Status,Grade,Maximum Grade,Last modified (grade),Feedback comments"


def gradebook(column: str = "00 Start here (501)", maximum: str = "5.00", cedar: str = "") -> str:
    return (
        f"Student,ID,SIS User ID,SIS Login ID,Section,{column},Current Score\n"
        ",,,,,Manual Posting,\n"
        f"    Points Possible,,,,,{maximum},(read only)\n"
        '"Amber, Tessa",4101,,u1,S1,,\n"Birch, Omar",4102,,u2,S1,,\n'
        f'"Cedar, Lena",4103,,u3,S1,{cedar},\n"Student, Test",4199,,u9,S1,,\n'
    )


def worksheet(header: str = WORKSHEET, prefix: str = "Participant ", maximum: str = "5.00", first: int = 17) -> str:
    names = enumerate(["Tessa Amber", "Omar Birch", "Lena Cedar"], first)
    return "\n".join([header, *(f'{prefix}{number},{name},,,"{maximum}",-,' for number, name in names)])


# ------------------------------------------------------------------------------------------------ Canvas


@pytest.mark.parametrize("others_attach", [{}, {FIRST: UNTOUCHED}], ids=["nothing", "an untouched notebook"])
def test_a_stray_notebook_erases_no_mark_of_an_earlier_lesson(others_attach, tmp_path):
    people = {4101 + number: f"learner{letter}" for number, letter in enumerate("abcdefg")}
    attached = {SECOND: RIGHT_SECOND, **others_attach}
    files = {f"{name}_{id_}_9{id_}_{file}": data for id_, name in people.items() for file, data in attached.items()}
    listed = [
        "Student,ID,SIS User ID,SIS Login ID,Section,00 Start here (501),01 Why distributed systems (502)",
        "    Points Possible,,,,,5.00,10.00",
        *(f"{name},{id_},,,S1,5.00," for id_, name in people.items()),
    ]
    done = run(
        tmp_path, files | {f"learnerg_4107_90008_{FIRST}": RIGHT}, listed="\n".join(listed).removesuffix("5.00,")
    )
    assert done.canvas("canvas_00.csv") == {"4107": "5.00"}
    assert done.canvas("canvas_01.csv") == {str(id_): "10.00" for id_ in people}
    assert done.status == 0 and "Lesson 00 does not seem to be assigned" in done.printed


def test_no_table_for_canvas_has_an_empty_mark(tmp_path):
    lms = model_lms.Canvas({name: (name, "") for name in "abc"}, {"00": 5, "01": 10, "term": 100})
    files = {f"00/{lms.submit(name)}": RIGHT for name in "abc"}
    files |= {f"01/{lms.submit(name)}": RIGHT_SECOND for name in "ab"} | {f"01/c_3_900_{SECOND}": b""}
    done = run(tmp_path, files, listed=lms.download())
    assert done.canvas() == dict.fromkeys("123", "5.00")
    assert done.canvas("canvas_01.csv") == dict.fromkeys("12", "10.00")
    assert done.canvas("canvas_term.csv") == dict.fromkeys("12", "100.00")


def test_submitting_only_another_lesson_needs_a_review(tmp_path):
    done = run(tmp_path, CANVAS_TWO | {f"cedarlena_4103_90003_{SECOND}": RIGHT_SECOND}, listed=gradebook())
    assert "submitted lesson 01 instead of lesson 00" in done.results.open["Cedar, Lena"][0]
    assert list(done.canvas()) == ["4101", "4102"]


@pytest.mark.parametrize(("listed", "status"), [(gradebook(), 1), ("", 0)])
def test_anonymous_submissions_give_no_table_for_canvas(listed, status, tmp_path):
    files = {f"anon_x7Kp2_90001_{FIRST}": RIGHT, f"LATE_anon_Qr4t9_90002_{FIRST}": RIGHT}
    done = run(tmp_path, files, listed=listed)
    assert (list(done.out.glob("canvas*")), done.status) == ([], status)
    assert ("SpeedGrader" if listed else "--class") in done.printed and len(done.results.learners) == 2


@pytest.mark.parametrize(("cedar", "exported"), [("EX", {}), ("ex", {}), ("4.00", {}), ("", {"4103": "0.00"})])
def test_a_zero_for_no_submission_replaces_neither_an_excuse_nor_a_mark(cedar, exported, tmp_path):
    done = run(tmp_path, CANVAS_TWO, listed=gradebook(cedar=cedar))
    assert (done.canvas(), done.status) == ({"4101": "5.00", "4102": "3.00", **exported}, cedar == "4.00")


def test_the_instructor_can_excuse_a_learner(tmp_path):
    done = run(tmp_path, MOODLE_TWO, listed=worksheet(), changes=f"{CHANGES}Lena Cedar,00,EX\n")
    assert (set(done.moodle()), done.status) == ({"Participant 17", "Participant 18"}, 0)


GROUPS = {f"team_1_4101_90001_{FIRST}": RIGHT, "team_2_4102_90002_work.ipynb": PARTLY}


@pytest.mark.parametrize("listed", ["", gradebook()], ids=["alone", "with the gradebook"])
@pytest.mark.parametrize("more", [{}, {f"team3_4103_90003_{FIRST}": RIGHT}], ids=["two", "three"])
def test_a_number_in_a_groups_name_is_not_a_user_id(listed, more, tmp_path):
    done = run(tmp_path, GROUPS | more, listed=listed)
    if not listed:
        done = run(tmp_path, {}, place=None, listed=gradebook())
    # Lena Cedar gets no 0, because she may be a member of one of the groups.
    assert done.canvas() == {"4101": "5.00", "4102": "3.00", **({"4103": "5.00"} if more else {})}
    numbers = [re.findall(r"(?<=_)\d+(?=_)", name) for name in sorted(done.feedback())]
    assert numbers[:2] == [["4101", "90001"], ["4102", "90002"]] and done.status == 0


def test_a_number_at_the_start_of_a_file_name_is_not_a_file_id(tmp_path):
    done = run(tmp_path, {f"ambertessa_41_90001_123456_{FIRST}": RIGHT, f"birchomar_42_90002_{FIRST}": PARTLY})
    assert {one.id: one.points for one in done.results.learners} == {"41": 5, "42": 3}


def test_an_export_with_split_names_has_no_extra_learners(tmp_path):
    listed = (
        "LastName,FirstName,ID,SIS User ID,SIS Login ID,Section,00 Start here (501)\n    Points Possible,,,,,,5.00\n"
        "Amber,Tessa,4101,,u1,S1,\nBirch,Omar,4102,,u2,S1,\nCedar,Lena,4103,,u3,S1,EX\nStudent,Test,4199,,u9,S1,\n"
    )
    done = run(tmp_path, CANVAS_TWO | {f"studenttest_4199_90009_{FIRST}": RIGHT}, listed=listed)
    assert done.rows("canvas_00.csv") == [
        ["Student", "ID", "SIS User ID", "SIS Login ID", "Section", "00 Start here (501)"],
        ["    Points Possible", "", "", "", "", "5.00"],
        ["Omar Birch", "4102", "", "", "", "3.00"],
        ["Tessa Amber", "4101", "", "", "", "5.00"],
    ]
    assert done.status == 0


@pytest.mark.parametrize(
    "listed", ["learner\nÉlodie Anne Roux\nTessa Amber", "learner,id\nÉlodie Anne Roux,7\nTessa Amber,8"]
)
def test_a_name_of_three_words_has_one_row_with_the_id_from_canvas(listed, tmp_path):
    files = {f"rouxélodieanne_4104_90004_{FIRST}": RIGHT, f"ambertessa_4101_90001_{FIRST}": PARTLY}
    done = run(tmp_path, files, listed=listed)
    assert (done.points, done.status) == ({"Élodie Anne Roux": 5, "Tessa Amber": 3}, 0)
    canvas_list = 'Student,ID,SIS Login ID\n"Roux, Élodie Anne",4104,u4\n"Amber, Tessa",4101,u1'
    done = run(tmp_path, {}, place=None, listed=canvas_list)
    assert (done.canvas(), done.status) == ({"4104": "5.00", "4101": "3.00"}, 0)


@pytest.mark.parametrize(
    "title",
    [
        "00 Start here (501)",
        f"00 {catalogue.lesson('00').title} (7)",
        "Lesson 0: Warm-up (8)",
        "00_intro (9)",
        "Start here: nodes, messages and failures (10)",
    ],
)
def test_the_instructors_own_column_is_filled(title, tmp_path):
    done = run(tmp_path, CANVAS_TWO, listed=gradebook(f'Quiz 00 (1),"{title}"', "9,5.00"))
    assert done.rows("canvas_00.csv")[0][5:] == [title]


@pytest.mark.parametrize(
    ("work", "rest_of_title"), [(["00"], ""), (["00.1"], ""), (["00", "01"], f"; {catalogue.lesson('01').title}")]
)
def test_an_assignment_that_took_its_title_from_a_renamed_lesson_keeps_its_column(work, rest_of_title, tmp_path):
    title = f"Start here: nodes, messages and failures{rest_of_title} (7)"
    (tmp_path / "out").mkdir()
    (tmp_path / "out/term.toml").write_text(f"[assignments.week-01]\nexercises = {work}\npoints = 5")
    done = run(tmp_path, CANVAS_TWO, listed=gradebook(f'"{title}"'))
    assert done.rows("canvas_week-01.csv")[0][5:] == [title]


def test_a_column_that_the_gradebook_lacks_keeps_the_title_of_the_first_release(tmp_path):
    assert run(tmp_path, CANVAS_TWO, listed=gradebook("Quiz (1)")).rows("canvas_00.csv")[0][5:] == ["00 Start here"]
    assert set(canvas.COLUMN_TITLES) <= {lesson.number for lesson in catalogue.lessons()}


def test_a_column_with_lesson_14s_former_title_is_filled(tmp_path):
    title = "Capstone: a fault-tolerant order system (7)"
    done = run(tmp_path, CANVAS_TWO, "--lesson", "14", listed=gradebook(title), modules=catalogue.lesson_modules())
    assert done.rows("canvas_14.csv")[0][5:] == [title]


def test_the_instructor_must_choose_between_several_matching_columns(tmp_path):
    listed = gradebook("Lesson 00 (1),Lesson 00 retake (2)", "5,5")
    done = run(tmp_path, CANVAS_TWO, listed=listed)
    assert (done.canvas(), done.status) == ({}, 1) and "--canvas-column" in done.printed
    done = run(tmp_path, CANVAS_TWO, "--canvas-column", "00=Lesson 00 retake", listed=listed)
    assert (done.rows("canvas_00.csv")[0][5:], done.status) == (["Lesson 00 retake (2)"], 0)
    with pytest.raises(LearnerError, match="has no column Week 1"):
        run(tmp_path, CANVAS_TWO, "--canvas-column", "00=Week 1", listed=listed)


def test_a_different_maximum_in_canvas_requires_the_scale_option(tmp_path):
    done = run(tmp_path, CANVAS_TWO, listed=gradebook(maximum="100"))
    assert (done.canvas(), done.status) == ({}, 1)
    done = run(tmp_path, CANVAS_TWO, "--scale", listed=gradebook(maximum="100"))
    assert (done.canvas(), done.status) == ({"4101": "100.00", "4102": "60.00", "4103": "0.00"}, 0)


def test_feedback_for_canvas_has_the_file_type_of_the_submission(tmp_path):
    files = {
        f"ada_1_11_{FIRST}": RIGHT,
        "ben_2_12_work.zip": zipped({FIRST: RIGHT}),
        "cy_3_13_work.tar.gz": tarred({FIRST: RIGHT}),
    }
    feedback = run(tmp_path, files).feedback()
    book = nbformat.reads(feedback["ada_1_11_feedback.ipynb"].decode(), 4)
    nbformat.validate(book)
    assert all("ada: 5 of 5 points" in text for text in book.cells[1].outputs[0].data.values())
    with zipfile.ZipFile(io.BytesIO(feedback["ben_2_12_feedback.zip"])) as archive:
        assert b"ben: 5 of 5 points" in archive.read("feedback.html")
    with tarfile.open(fileobj=io.BytesIO(feedback["cy_3_13_feedback.tar.gz"])) as tar:
        assert tar.getnames() == ["feedback.html"]


# ------------------------------------------------------------------------------------------------ Moodle

GERMAN = "ID,Vollständiger Name,Status,Bewertung,Bestwertung,Zuletzt geändert (Bewertung),Feedback als Kommentar"
UNKNOWN_LANGUAGE = "Αναγνωριστικό,Όνομα,Κατάσταση,Βαθμός,Μέγιστος,Τροποποίηση (βαθμός),Σχόλια"


@pytest.mark.parametrize(
    ("header", "prefix"), [(WORKSHEET, "Participant "), (GERMAN, "Teilnehmer/in"), (UNKNOWN_LANGUAGE, "Συμμετέχων ")]
)
def test_moodles_worksheet_is_filled_in_with_its_own_headers_and_identifiers(header, prefix, tmp_path):
    done = run(tmp_path, MOODLE_TWO, listed=worksheet(header, prefix, "5,00"))
    columns = header.split(",")
    assert (done.rows("moodle_00.csv")[0], done.status) == (columns, 0)
    assert done.moodle(columns[3]) == {f"{prefix}17": "5.00", f"{prefix}18": "3.00", f"{prefix}19": ZERO}
    assert done.moodle(columns[5])[f"{prefix}17"] == "-"
    assert done.moodle(columns[6])[f"{prefix}18"].startswith("00.1 0/2 · 00.2 3/3")
    assert done.points == {"Tessa Amber": 5, "Omar Birch": 3, "Lena Cedar": 0}


@pytest.mark.parametrize(
    ("header", "prefix"),
    [("Identifier,Status,Grade,Maximum Grade,Last modified (grade)", "Participant"), ("Α,Β,Γ,Δ,Ε (γ)", "Συμμετέχων")],
)
def test_the_worksheet_of_an_anonymous_assignment_is_filled_in(header, prefix, tmp_path):
    files = {f"{prefix}_17_assignsubmission_file/{FIRST}": RIGHT, f"{prefix}_18_assignsubmission_file/{FIRST}": PARTLY}
    done = run(tmp_path, files, listed="\n".join([header, *(f"{prefix} {number},,,5.00,-" for number in (17, 18, 19))]))
    assert done.moodle(header.split(",")[2]) == {f"{prefix} 17": "5.00", f"{prefix} 18": "3.00", f"{prefix} 19": ZERO}
    assert done.status == 0


LATE_PENALTY = 'time_zone = "UTC"\nlate_percent_per_day = 10\n[assignments.00]\ndue = "2020-01-01 09:07"\n'


@pytest.mark.parametrize(
    ("files", "listed"),
    [
        (MOODLE_TWO, ""),
        (MOODLE_TWO, "First name,Last name\nTessa,Amber\nOmar,Birch\nLena,Cedar\n"),
        (MOODLE_TWO, worksheet(GERMAN, "Teilnehmer/in", first=18)),
        (MOODLE_GROUPS, ""),
        ({f"Byzantine Generals_5_assignsubmission_file/{FIRST}": RIGHT}, ""),
    ],
    ids=["no list", "own list", "another assignment's worksheet", "groups", "a group that is named like a person"],
)
def test_a_moodle_download_gets_no_table_without_its_worksheet(files, listed, tmp_path):
    done = run(tmp_path, files, listed=listed)
    assert (list(done.out.glob("moodle*")), done.status, done.results.open) == ([], 0, {})
    assert "grading worksheet" in done.printed and max(done.points.values()) == 5
    done = run(tmp_path, {}, place=None)
    assert done.status == 0 and "grading worksheet" in done.printed


def test_a_mark_waits_for_the_worksheets_time_unless_it_has_no_points_to_lose(grade):
    lms = model_lms.Moodle(["ann", "bob", "cyd"])
    files = {lms.submit("ann"): RIGHT, lms.submit("bob"): RIGHT, lms.submit("cyd"): UNTOUCHED}
    grade(files, policy=LATE_PENALTY)
    done = grade()
    assert done.points == {"cyd": 0} and "again with its grading worksheet in --class" in done.printed
    assert grade(listed=lms.download()).moodle() == {"Participant 3": ZERO}
    done = grade(files, listed=lms.download())
    assert (list(done.moodle().values()), done.status) == (["5.00", "4.50", ZERO], 0)


@pytest.mark.parametrize(
    ("files", "flags", "policy"),
    [
        ({f"ann/{FIRST}": RIGHT}, (), LATE_PENALTY),
        (MOODLE_TWO, ("--submitted", "2020-01-01 09:00"), LATE_PENALTY),
        (MOODLE_TWO, (), LATE_PENALTY.replace("late_percent_per_day = 10", "")),
    ],
    ids=["a plain folder", "a stated time", "no penalty"],
)
def test_other_work_does_not_wait_for_a_worksheet(files, flags, policy, grade):
    done = grade(files, *flags, policy=policy)
    assert not done.results.open and max(done.points.values()) == 5


def test_the_id_from_moodle_is_never_exported_to_canvas(tmp_path):
    done = run(tmp_path, CANVAS_TWO | {f"Lena Cedar_17_assignsubmission_file/{FIRST}": RIGHT}, listed=gradebook())
    assert done.canvas() == {"4101": "5.00", "4102": "3.00", "4103": "5.00"}


@pytest.mark.parametrize(
    "header", ["Identifier,Full name,Status,Group,Grade,Maximum Grade,Last modified (grade)", "Α,Β,Γ,Δ,Ε,Ζ,Η (ε)"]
)
def test_each_member_gets_the_groups_mark(header, tmp_path):
    members = {6: "Team A", 7: "Team B", 8: "Team A", 9: "Default group"}
    rows = [f"Participant {number},Learner {number},,{group},,5.00,-" for number, group in members.items()]
    done = run(tmp_path, MOODLE_GROUPS, listed="\n".join([header, *rows]))
    marks = {"Participant 6": "5.00", "Participant 7": ZERO, "Participant 8": "5.00", "Participant 9": "3.00"}
    assert (done.moodle(header.split(",")[4]), done.status) == (marks, 0)


def test_a_different_maximum_in_moodle_requires_the_scale_option(tmp_path):
    done = run(tmp_path, MOODLE_TWO, listed=worksheet(maximum="100.00"))
    assert (list(done.out.glob("moodle*")), done.status) == ([], 1) and "maximum there is 100" in done.printed
    done = run(tmp_path, MOODLE_TWO, "--scale", listed=worksheet(maximum="100.00"))
    assert (sorted(done.moodle().values()), done.status) == ([ZERO, "100.00", "60.00"], 0)


def test_a_mark_that_moodle_would_skip_needs_a_review(tmp_path):
    done = run(tmp_path, MOODLE_TWO, listed=worksheet(), changes=f"{CHANGES}Tessa Amber,00,1\n")
    assert (set(done.moodle()), done.status) == ({"Participant 18", "Participant 19"}, 1)
    assert "above the maximum" in done.printed and "does not list" not in done.printed


@pytest.mark.parametrize(
    "header", [WORKSHEET.replace("Maximum Grade", "Scale"), "Identifier,Full name,Status,Grade,Scale,B,C"]
)
def test_a_worksheet_that_cannot_take_points_needs_a_review(header, tmp_path):
    done = run(tmp_path, MOODLE_TWO, listed=worksheet(header, maximum="pass").replace("-", ""))
    assert (list(done.out.glob("moodle*")), done.status) == ([], 1)


def test_a_shortened_worksheet_is_completed_if_its_language_is_known(tmp_path):
    done = run(
        tmp_path, MOODLE_TWO, listed="Identifier,Full name\nParticipant 17,Tessa Amber\nParticipant 18,Omar Birch"
    )
    assert (done.moodle(), done.status) == ({"Participant 17": "5.00", "Participant 18": "3.00"}, 0)
    done = run(tmp_path, MOODLE_TWO, listed="ID,Name\nTeilnehmer/in17,Tessa Amber\nTeilnehmer/in18,Omar Birch")
    assert done.status == 1 and "which Moodle requires" in done.printed


def test_two_lessons_do_not_overwrite_each_other_in_one_assignment(tmp_path):
    files = MOODLE_TWO | {name.replace(FIRST, SECOND): RIGHT_SECOND for name in MOODLE_TWO}
    assert "would go to the same assignment" in run(tmp_path, files, listed=worksheet()).printed
    assert run(tmp_path, files, "--lesson", "00", listed=worksheet()).status == 0


def test_moodle_displays_the_feedback_as_it_was_written(tmp_path):
    comment = "-1 for <style>; +1 for effort\n@Omar: =fine"
    done = run(tmp_path, MOODLE_TWO, listed=worksheet(), changes=f'{CHANGES}Omar Birch,00,,,"{comment}"\n')
    stored = done.moodle("Feedback comments")["Participant 18"]
    displayed = html.unescape(re.sub("<[^>]*>", "", stored.replace("\n", "").replace("<br>", "\n")))
    assert displayed == f"{comment}\n00.1 0/2 · 00.2 3/3\nCheck of 00.1: {SUMMARY}"
    assert not re.search(r"(^|[;\n])\s*[=+@-]", stored) and "'" not in stored


# ------------------------------------------------------------------------------------------------ undecided marks


@pytest.mark.parametrize("data", [UNJUDGED, b"%PDF-1.7"], ids=["no verdict", "unreadable"])
@pytest.mark.parametrize(
    ("line", "is_decided"),
    [
        ("", False),
        ("ben,00,,no,was ill", False),
        ("ben,00,0", True),
        ("BEN,0,,,seen", False),
        ("BEN,0,0,,seen", True),
        ("2,00,1", True),
    ],
)
def test_an_undecided_mark_reaches_no_lms(data, line, is_decided, tmp_path):
    files = {f"ada_1_11_{FIRST}": RIGHT, f"ben_2_12_{FIRST}": data}
    done = run(tmp_path, files, changes=f"{CHANGES}{line}\n", listed="Student,ID,SIS Login ID\nada,1,a\nben,2,b")
    assert done.status == (not is_decided)
    assert list(done.canvas()) == ["1", "2"][: 1 + is_decided]
    assert len(done.feedback()) == 1 + is_decided
    header, _, ben = done.rows("grades.csv")
    assert bool(ben[header.index("points")]) == is_decided != bool(ben[header.index("review")])
    [paper] = json.loads((done.out / "grades.json").read_text("utf-8"))["learners"][1]["lessons"]
    assert ("undecided" not in paper) == is_decided


def test_regrading_removes_a_now_undecided_mark_from_the_exports(tmp_path):
    name = f"ada_1_11_{FIRST}"
    assert run(tmp_path, {name: PARTLY}, listed="Student,ID,SIS Login ID\nada,1,a").canvas() == {"1": "3.00"}
    done = run(tmp_path, {name: UNJUDGED})
    assert done.canvas() == {} and not (done.out / "feedback_00.zip").exists()


@pytest.mark.parametrize(
    ("changes", "status"),
    [
        (f"{CHANGES}Tesa Amber,00,-1", 1),
        (f"{CHANGES}Tessa Amber,00.7,-1", 1),
        (f"{CHANGES}Tessa Amber,12,-1", 0),
        ("learner,lesson,bonus\nOmar Birch,00,1", 1),
        ("learner,lesson,# seat\nOmar Birch,00,1", 0),
    ],
)
def test_a_change_that_was_meant_for_this_run_is_never_dropped_silently(changes, status, tmp_path):
    assert run(tmp_path, MOODLE_TWO, listed=worksheet(), changes=changes).status == status
