"""Test `grade` on a small class: it resumes without repeating work, and writes the formats that other tools read."""

from __future__ import annotations

import argparse
import csv
import json
import os
import pathlib
import signal
import subprocess
import sys

import grading_course
import pytest
from grading_course import RIGHT

from labsupport.errors import LearnerError
from labsupport.instructor.grading import collect, grade, results
from labsupport.instructor.grading.decisions import Decisions
from labsupport.instructor.grading.intake import instructor, submissions
from labsupport.instructor.grading.reports import tables
from labsupport.instructor.grading.sandbox import sandbox
from labsupport.processes import orphans
from labsupport.submissions.assemble import Assembled
from tests.grading.classes import graded, outcomes, sandboxed
from tests.support.waiting import until

PROGRAM = """
import pathlib, sys
from labsupport.instructor.grading import grade
options = grade.Options(modules=("grading_course",), seed=7, jobs=1)
grade.grade([sys.argv[1]], pathlib.Path(sys.argv[2]), options, lambda done, of: print(done, flush=True))
"""


def hand_in(folder, answers):
    for name, answer in answers.items():
        folder.mkdir(exist_ok=True)
        whole = grading_course.notebook(answer)
        whole["metadata"]["of"] = name  # This makes every file distinct.
        (folder / f"{name}_99_small.ipynb").write_text(json.dumps(whole), "utf-8")
    return folder


def verdicts(out: pathlib.Path) -> list[str]:
    """Return the keys of the journal's verdicts, in the order in which they were recorded."""
    lines = (out / "journal.jsonl").read_text("utf-8").splitlines(keepends=True)
    keys = [json.loads(line)[0] for line in lines if line.endswith("\n")]
    return [key for key in keys if key.startswith("99.")]


@pytest.fixture(scope="module")
def small(tmp_path_factory):
    folder = tmp_path_factory.mktemp("small")
    wrong = RIGHT | {"99.1": RIGHT["99.1"].replace("max(self.time, time)", "self.time")}
    hand_in(folder / "in", {"ann": RIGHT, "=bob, <b>": wrong, "cy": {}})
    (folder / "out").mkdir()
    (folder / "out" / "changes.csv").write_text(
        "learner,lesson,points,late,comment\nann,,,yes,well done\ncy,99,1.5,,\nnobody,,1,,\ncy,1,2,no,\n"
    )
    found = graded([folder / "in"], folder / "out", late_percent=10)
    return found, folder / "out"


def test_earned_points_follow_from_the_verdicts(small):
    points = {learner.name: sum(mark.earned for mark in learner.papers[0].marks) for learner in small[0].learners}
    assert points == {"ann": 10, "=bob, <b>": 8, "cy": 0}


def test_late_penalties_and_manual_adjustments_change_the_points(small):
    points = {learner.name: learner.points for learner in small[0].learners}
    assert points == {"ann": 9, "=bob, <b>": 8, "cy": 1.5}
    assert small[0].problems == (
        "nobody: is listed in changes.csv, but does not appear in the results",
        "cy: is listed in changes.csv for 01, but does not appear in the results",
    )


def test_grades_json_has_the_expected_fields(small):
    told = json.loads((small[1] / "grades.json").read_text("utf-8"))
    ann = next(one for one in told["learners"] if one["learner"] == "ann")
    assert set(ann) == {"learner", "lessons"}
    assert ann["lessons"][0]["exercises"][0] == {
        "id": "99.1",
        "verdict": "pass",
        "points": 2,
        "misconception": "",
        "message": "40 steps of a clock",
    }


def test_the_csv_tables_can_be_parsed_and_escape_formulas(small):
    with (small[1] / "grades.csv").open(newline="") as file:
        rows = {row["learner"]: row for row in csv.DictReader(file)}
    assert rows["'=bob, <b>"]["99.1"] == "0" and rows["ann"]["points"] == "9" and rows["ann"]["comment"] == "well done"
    assert not list(small[1].glob("canvas*")), "a table for Canvas needs a gradebook"


@pytest.mark.parametrize(
    ("text", "written"),
    [
        ("=1+1", "'=1+1"),
        ("a;=1+1", "a;'=1+1"),
        ("a\n @x", "a\n' @x"),
        ("-1+1", "'-1+1"),
        ("- Fay", "'- Fay"),
        ("a - b = 1; c", "a - b = 1; c"),
    ],
)
def test_a_formula_is_escaped_wherever_a_spreadsheet_could_start_a_cell(text, written):
    assert tables.as_text(text) == written


def test_terminal_control_characters_from_submissions_are_replaced(capsys):
    grade._show(results.Results((), (), ("ann: nbformat is \x1b]0;owned\x07",), 7), pathlib.Path("out"))
    assert "! ann: nbformat is ?]0;owned?" in capsys.readouterr().out


def test_page_file_names_are_unique_on_case_insensitive_file_systems():
    learners = [results.Learner(name, "", ()) for name in ("Ann", "ann", "ann lee", "ANN")]
    assert results.file_names(learners) == ["Ann", "ann~", "ann_lee", "ANN~~"]


def test_gradescope_results_have_the_statuses_score_and_feedback(small):
    told = tables.gradescope_results(small[0].learners[0])
    assert [test["status"] for test in told["tests"]] == ["failed", "passed", "passed", "passed", "passed"]
    assert told["output_format"] == told["test_output_format"] == "text"
    assert told["score"] == 8 and "brings the time of its sender" in told["tests"][0]["output"]


def test_a_learners_page_omits_other_learners_and_escapes_markup(small):
    names = {path.stem: path.read_text("utf-8") for path in (small[1] / "learners").iterdir()}
    assert set(names) == {"ann", "bob_b", "cy"}
    assert "bob" not in names["ann"] and "ann" not in names["cy"] and "well done" in names["ann"]
    assert (
        "<b>:" not in names["bob_b"]
        and "&lt;b&gt;" in names["bob_b"]
        and "brings the time of its sender" in names["bob_b"]
    )


def test_similar_answers_are_listed_only_on_the_class_page(small):
    assert [group.learners for group in small[0].similar] == [("=bob, <b>", "ann")] * 4
    assert "Similar answers" in (small[1] / "index.html").read_text("utf-8")
    assert not any("Similar answers" in path.read_text("utf-8") for path in (small[1] / "learners").iterdir())


def test_pages_need_no_network_and_only_the_class_page_has_a_script(small):
    for path in small[1].rglob("*.html"):
        text = path.read_text("utf-8")
        assert "http" not in text.replace("http-equiv", "") and "default-src 'none'" in text
        assert text.count("<script") == text.count("script-src 'sha256-") == (path.name == "index.html")


def test_a_second_run_grades_nothing_again(small):
    out = small[1]
    before = (out / "journal.jsonl").read_bytes()
    graded([out.parent / "in"], out)
    assert (out / "journal.jsonl").read_bytes() == before


def test_a_killed_grader_resumes_and_reaches_the_same_results(small, tmp_path):
    before = set(sandboxed())
    environment = orphans.env({**os.environ, "PYTHONPATH": os.pathsep.join([".", os.environ["PYTHONPATH"]])})
    command = [sys.executable, "-c", PROGRAM, str(small[1].parent / "in"), str(tmp_path / "out")]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, env=environment) as grader:
        while int(grader.stdout.readline()) < 4:
            pass
        grader.send_signal(signal.SIGKILL)
    assert 4 <= len(verdicts(tmp_path / "out")) < 10
    until(lambda: not set(sandboxed()) - before, "the end of what the grader had started")
    with (tmp_path / "out" / "journal.jsonl").open("a") as journal:
        journal.write('["99.1 in half a li')
    found = graded([small[1].parent / "in"], tmp_path / "out")
    keys = verdicts(tmp_path / "out")
    assert len(keys) == len(set(keys)) == 10  # The third learner, cy, has not started any exercise.
    assert [outcomes(one) for one in found.learners] == [outcomes(one) for one in small[0].learners]


def test_grading_works_without_namespaces_and_reports_the_weakness(tmp_path, monkeypatch):
    monkeypatch.setattr(sandbox, "weaknesses", lambda: ["nothing is shut in"])
    monkeypatch.setattr(sandbox.confinement, "usable_abi", lambda: 0)
    before = set(sandboxed())
    many = "for _ in range(20): __import__('subprocess').Popen(['sleep', '600'])"
    hand_in(tmp_path / "in", {"ann": RIGHT | {"99.1": f"{RIGHT['99.1']}\n{many}", "99.2": RIGHT["99.5"]}})
    found = graded([tmp_path / "in"], tmp_path / "out")
    assert outcomes(found.learners[0]) == dict.fromkeys(RIGHT, "pass") | {"99.2": "fail"}
    until(lambda: set(sandboxed()) - before, "nothing to be left", holds=lambda left: not left)
    assert "nothing is shut in" in (tmp_path / "out" / "index.html").read_text("utf-8")


def test_external_server_urls_are_removed_from_the_environment_before_grading(monkeypatch):
    monkeypatch.setenv("LAB_REDIS_URL", "redis://somewhere")
    seen = []
    monkeypatch.setattr(grade, "grade", lambda *_: seen.append(dict(os.environ)) or results.Results((), (), (), 7))
    grade.main(argparse.Namespace(places=[], out=pathlib.Path("out"), json=False))
    assert len(seen) == 1 and "LAB_REDIS_URL" not in seen[0]


def test_the_only_option_grades_just_the_selected_exercises(small, tmp_path):
    found = graded([small[1].parent / "in"], tmp_path / "out", only=("99.2",))
    assert [outcomes(learner) for learner in found.learners] == [
        {"99.2": "pass"},
        {"99.2": "pass"},
        {"99.2": "not started"},
    ]


def test_selecting_an_unknown_exercise_is_an_error(tmp_path):
    with pytest.raises(LearnerError, match=r"no exercise 10\.7"):
        graded([tmp_path], tmp_path / "out", only=("10.7",))


def test_a_folder_without_submissions_is_an_error(tmp_path):
    with pytest.raises(LearnerError, match="No submissions were found in"):
        graded([tmp_path], tmp_path / "out")


def test_an_existing_folder_named_learners_is_not_overwritten(tmp_path):
    hand_in(tmp_path / "learners", {"ann": RIGHT})
    with pytest.raises(LearnerError, match="would replace learners in"):
        graded([tmp_path / "learners"], tmp_path)
    assert len(list((tmp_path / "learners").iterdir())) == 1


def test_the_best_of_several_notebooks_counts(tmp_path):
    some = {
        "doeann_47_1_x": {},
        "doeann_47_2_y": {"99.2": RIGHT["99.2"]},
        "doeann_47_3_z": {"99.2": "def compare(*_): 1"},
    }
    found = graded([hand_in(tmp_path / "in", some)], tmp_path / "out", only=("99.2",))
    assert [(learner.name, learner.points) for learner in found.learners] == [("doeann", 2)]
    (line,) = found.problems
    assert line == "doeann: v1 of lesson 99 counts with 2 points, because the latest version, v2, earns 0"


def test_a_learner_with_an_unreadable_submission_has_a_row_and_can_be_given_points(tmp_path):
    hand_in(tmp_path / "in", {"ann": RIGHT})
    (tmp_path / "in" / "bob").mkdir()
    (tmp_path / "in" / "bob" / "photo.jpg").write_bytes(b"\xff\xd8")
    found = graded([tmp_path / "in"], tmp_path / "out", only=("99.2",))
    assert list(found.open) == ["bob"] and "Review these first" in (tmp_path / "out" / "index.html").read_text("utf-8")
    with (tmp_path / "out" / "changes.csv").open("a") as file:
        file.write("bob,99.2,,,1.5,,,marked on paper\n")
    found = graded([tmp_path / "in"], tmp_path / "out", only=("99.2",))
    assert [(learner.name, learner.points, learner.of) for learner in found.learners] == [
        ("ann", 2, 2),
        ("bob", 1.5, 2),
    ]
    assert [line[:60] for line in found.problems] == ["bob: photo.jpg: the file is not valid JSON, so it is not a n"]
    assert not found.open


def test_an_unreadable_submission_needs_review_in_the_selected_lesson(tmp_path):
    (tmp_path / "in" / "bob").mkdir(parents=True)
    (tmp_path / "in" / "bob" / "photo.jpg").write_bytes(b"\xff\xd8")
    modules = ("labsupport.lessons.l00_start_here.lesson", "grading_course")
    found = graded([tmp_path / "in"], tmp_path / "out", only=("99.2",), modules=modules)
    assert list(found.open) == ["bob"] and [lesson.number for lesson in found.lessons] == ["99"]


def test_manual_points_apply_until_their_line_is_removed(tmp_path):
    folder, kept = hand_in(tmp_path / "in", {"ann": {}}), tmp_path / "out" / "changes.csv"
    points = [graded([folder], tmp_path / "out", only=("99.2",)).learners[0].points]
    with kept.open("a") as file:
        file.write("ann,99.2,,,1,,,half of it\n")
    points += [graded([folder], tmp_path / "out", only=("99.2",)).learners[0].points for _ in range(2)]
    assert "half of it" in (tmp_path / "out" / "learners" / "ann.html").read_text("utf-8")
    kept.write_text(kept.read_text().splitlines()[0])
    points.append(graded([folder], tmp_path / "out", only=("99.2",)).learners[0].points)
    assert points == [0, 1, 1, 0]


def test_a_listed_learner_without_a_submission_gets_a_row_with_zero_points(tmp_path):
    hand_in(tmp_path / "in", {"doejane_4711_1_x": RIGHT})
    (tmp_path / "class.csv").write_text('Student,ID\n"    Points Possible",\n"Doe, Jane",4711\n"Roe, Jo",4712\n')
    found = graded([tmp_path / "in"], tmp_path / "out", only=("99.2",), roster=tmp_path / "class.csv")
    assert [(learner.name, learner.id, learner.points) for learner in found.learners] == [
        ("Doe, Jane", "4711", 2),
        ("Roe, Jo", "4712", 0),
    ]
    assert found.learners[1].papers[0].marks[0].verdict.summary == "nothing was submitted" and not found.open


def test_a_submission_of_the_whole_course_is_graded_only_on_lessons_that_were_worked_on():
    untouched, done = (Assembled("x", missing=why) for why in ("as it was given out", ""))

    def notebook(owner, lesson, exercise):
        hand_in = submissions.HandIn(submissions.Owner(owner))
        return collect.Notebook(hand_in, "a.ipynb", f"{owner}{lesson}", lesson, [], [exercise])

    whole = [notebook("ann", lesson, done if lesson == "00" else untouched) for lesson in ("00", "01", "02")]
    class_ = [*whole, notebook("bob", "01", done), notebook("cy", "02", untouched)]
    found = [(owner.name, lesson) for owner, lesson in collect.candidates(class_, (), [])]
    assert found == [("ann", "00"), ("ann", "01"), ("bob", "01"), ("cy", "02")]
    refused = []
    assert [one.name for one, _ in collect.candidates(class_, ("00",), refused)] == ["ann"]
    assert [str(one).partition(": the notebook")[2] for one in refused] == [
        " belongs to lesson 01, which is not being graded in this run",
        " belongs to lesson 02, which is not being graded in this run",
    ]


def test_a_single_learner_can_be_regraded(small, tmp_path):
    folder = small[1].parent / "in"
    for more in ({}, {"once_more": ("ann",)}):
        graded([folder], tmp_path / "out", only=("99.2",), **more)
    assert len(verdicts(tmp_path / "out")) == 2 + 1
    with pytest.raises(LearnerError, match="no learner eve"):
        graded([folder], tmp_path / "out", only=("99.2",), once_more=("eve",))


def test_points_may_use_a_decimal_comma(tmp_path):
    (tmp_path / "changes.csv").write_text("learner;lesson;points;late;comment\nann;12;0,5;;\n")
    assert instructor.read_changes(tmp_path).lines["ann", "12"].points == 0.5


def test_all_lines_for_one_learner_are_combined(tmp_path):
    (tmp_path / "changes.csv").write_text(
        "learner,lesson,points,late,comment\nann,,,no,ill\nann,12,1,,good\n17,12,2,,\n"
    )
    ann = submissions.Owner("ann", "17")
    changes = Decisions(instructor.read_changes(tmp_path))
    changes.bind({ann: ()})
    assert changes.of(ann, "12", "") == instructor.Adjustment(3, False, "good; ill")


@pytest.mark.parametrize(
    "text",
    [
        "learner,points\nann,many\n",
        "learner,lesson,late\nann,12.1,yes\n",
        "learner,points\nann,nan\n",
        "learner,points\nann,1\nann,2\n",
        "learner,late\nann,perhaps\n",
        "name,points\nann,1\n",
        "\xff",
    ],
)
def test_an_invalid_changes_file_is_an_error(tmp_path, text):
    (tmp_path / "changes.csv").write_bytes(text.encode("latin-1"))
    with pytest.raises(LearnerError, match=r"changes\.csv"):
        instructor.read_changes(tmp_path)
