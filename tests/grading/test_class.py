"""Grade about 100 Canvas and Moodle submissions, a sixth of them damaged. Each mark is right or flagged for review."""

from __future__ import annotations

import csv
import io
import zipfile
from typing import NamedTuple

import grading_course
import pytest
from grading_corpus import written
from grading_course import RIGHT

from tests.grading.classes import graded

NAME = "99_small.ipynb"
ALL, NONE = 2, 0


class Case(NamedTuple):
    """A file in an LMS export: its content, its owner, the expected points, and the reason if it cannot be graded."""

    data: bytes
    owner: str
    points: int
    reason: str = ""


def notebook(answers: dict[str, str] = RIGHT) -> bytes:
    return written(grading_course.notebook(answers))


def archive(**files: bytes) -> bytes:
    made = io.BytesIO()
    with zipfile.ZipFile(made, "w") as file:
        for name, data in files.items():
            file.writestr(name, data)
    return made.getvalue()


def nameless(answers: dict[str, str] = RIGHT) -> bytes:
    """Return a notebook without cell IDs, as VS Code saves nbformat 4.2, and also without cell metadata."""
    whole = grading_course.notebook(answers)
    kept = ("cell_type", "source", "outputs", "execution_count")
    whole["cells"] = [{name: cell[name] for name in kept if name in cell} for cell in whole["cells"]]
    return written(whole)


BLANK = notebook({})
CONFLICT = b"\n".join([b"<<<<<<< HEAD", notebook(), b"=======", BLANK, b">>>>>>> mine"])
CANVAS = {
    f"annlee_1_101_{NAME}": Case(notebook(), "annlee (1)", ALL),
    f"annlee_21_121_{NAME}": Case(BLANK, "annlee (21)", NONE),
    f"benlee_LATE_2_102_{NAME}": Case(notebook(), "benlee", ALL),
    "carl_3_103_99_small.html": Case(
        b"<!DOCTYPE html><body>Clock", "carl", NONE, "not valid JSON, so it is not a notebook"
    ),
    f"dora_4_104_{NAME}.txt": Case(notebook().decode().encode("utf-16"), "dora", ALL),
    "emil_5_105_course.zip": Case(archive(**{f"course/lessons/{NAME}": notebook(), "a.py": b""}), "emil", ALL),
    "fred_LATE_6_106_lesson.zip": Case(archive(**{"a.zip": archive(**{NAME: notebook()})}), "fred", ALL),
    "gina_7_107_lesson.7z": Case(b"7z\xbc\xaf'\x1c", "gina", ALL),  # Its points come from changes.csv below.
    f"hugo_8_108_{NAME}": Case(notebook()[:3000], "hugo", NONE, "it may be truncated"),
    "ines_9_109_work.zip": Case(archive(**{NAME: notebook(), "scratch.ipynb": BLANK}), "ines", ALL),
    "team_rocket_10_110_final version (2).ipynb": Case(notebook(), "team_rocket", ALL),
    "LATE_anon_Xy9Zz_111_work.ipynb": Case(notebook(), "anon_Xy9Zz", ALL),
    "kim_12_112_essay.zip": Case(
        archive(**{"essay.docx": b"PK"}), "kim", NONE, "contains no notebook, only essay.docx"
    ),
    f"vera_13_113_{NAME}": Case(notebook(), "vera", ALL),
    "mallory_14_114_homework.zip": Case(archive(**{f"vera_13_999_{NAME[:-6]}-9.ipynb": BLANK}), "mallory", NONE),
    "mallet_15_115_homework.zip": Case(archive(**{f"Vic_16_assignsubmission_file_/{NAME}": BLANK}), "mallet", NONE),
    f"vic_16_116_{NAME}": Case(notebook(), "vic", ALL),
    "nils_17_link.html": Case(b"<html>", "nils", NONE, "not valid JSON, so it is not a notebook"),
    f"otto_18_118_{NAME}": Case(CONFLICT, "otto", NONE, "merge conflict markers"),
    "pia_19_119_mine.ipynb": Case(nameless(), "pia", ALL),
    f"quin_22_122_{NAME}": Case(notebook()[:-1] + b', "long": ' + b"9" * 6000 + b"}", "quin", ALL),
    "rita_23_123_work.zip": Case(archive(**{f"{n}.ipynb": b"" for n in range(50)}), "rita", NONE, "the file is empty"),
}
# These are the generated submissions, by file name. Most of them are well-formed.
HANDED_IN = {
    NAME: (notebook(), ALL, ""),
    "99_small (1).ipynb": (notebook({**RIGHT, "99.2": "def compare(one, other): return 'same'"}), NONE, ""),
    "Untitled7.ipynb": (notebook({"99.2": RIGHT["99.2"]}), ALL, ""),
    "my notebook.ipynb.json": (b"\xef\xbb\xbf" + notebook(), ALL, ""),
    "lessons.zip": (archive(**{f"__MACOSX/._{NAME}": b"\0", f"lessons/{NAME}": notebook()}), ALL, ""),
    "99_small.pdf": (b"%PDF-1.7", NONE, "not valid JSON, so it is not a notebook"),
    f"~{NAME}": (b"", NONE, "the file is empty"),
}
FIRST = ("Ann Marie", "Björn", "Çiğdem", "D'Arcy", "Eve", "小明", "Gül", "Ngọc", "Iván", "Jo", "Kai-Uwe", "Zoë")
LAST = ("Adams", "van den Berg", "Castro", "Łęcki", "O'Neill", "Öztürk", "Smith-Jones")
PEOPLE = [f"{first} {last}" for last in LAST for first in FIRST]
MOODLE = {}
for number, who in enumerate(PEOPLE):
    file, (data, points, reason) = list(HANDED_IN.items())[number % 12 if number % 12 < len(HANDED_IN) else 0]
    MOODLE[f"{who}_{2000 + number}_assignsubmission_file_/{file}"] = Case(data, who, points, reason)
CLASS = CANVAS | MOODLE


@pytest.fixture(scope="module")
def class_(tmp_path_factory):
    folder = tmp_path_factory.mktemp("class")
    exports = {folder / "canvas.zip": CANVAS, folder / "moodle.zip": MOODLE}
    for path, files in exports.items():
        path.write_bytes(archive(**{name: case.data for name, case in files.items()}))
    (folder / "out").mkdir()
    (folder / "out" / "changes.csv").write_text("learner,lesson,points,late\ngina,99,2,\nhugo,99,,yes\n")
    return graded(exports, folder / "out", only=("99.2",)), folder / "out"


def test_every_learner_has_a_row_with_the_right_mark(class_):
    points = {case.owner: case.points for case in CLASS.values()}
    assert len(points) == 106 and {learner.name: learner.points for learner in class_[0].learners} == points
    with (class_[1] / "grades.csv").open(encoding="utf-8-sig", newline="") as file:
        written = {row["learner"]: row["points"] for row in csv.DictReader(file)}
    assert written == {case.owner: "" if case.reason else str(case.points) for case in CLASS.values()}


def test_each_submission_that_needs_review_is_listed_with_a_reason_and_advice(class_):
    reasons = {case.owner: case.reason for case in CLASS.values() if case.reason}
    assert len(reasons) >= 15 and set(class_[0].open) == set(reasons)
    for who, reason in reasons.items():
        (said,) = class_[0].open[who]
        assert reason in said and "; ask the learner to " in said


def test_fifty_broken_files_from_one_learner_are_summarized_in_four_lines(class_):
    lines = [line for line in class_[0].problems if line.startswith("rita:")]
    assert len(lines) == 4 and "rita_23_123_work.zip: 47 more of its files cannot be graded" in lines[-1]


def test_lateness_comes_from_the_canvas_file_name_or_from_changes_csv(class_):
    late = {learner.name for learner in class_[0].learners if learner.papers[0].late}
    assert late == {"benlee", "fred", "anon_Xy9Zz", "hugo"}


def test_the_feedback_archive_uses_the_file_names_that_each_lms_expects(class_):
    with zipfile.ZipFile(class_[1] / "feedback_99.zip") as feedback:
        names = feedback.namelist()
        page = feedback.read("annlee_1_101_feedback.ipynb").decode()
    assert len(names) == sum(not case.reason for case in CLASS.values()) and "fred_LATE_6_106_feedback.zip" in names
    assert f"{PEOPLE[0]}_2000_assignsubmission_file_/feedback.html" in names
    assert "annlee (1): 2 of 2 points" in page and "def compare(one, other):" in page
