"""An edition tells an instructor's private files from their material, wherever they lie and whatever their names."""

from __future__ import annotations

import argparse
import csv
import io
import json
import pathlib
import shutil
import tarfile
import tracemalloc
import zipfile

import openpyxl
import pytest

from labsupport.errors import LearnerError
from labsupport.grading.term.downloads import Downloads
from labsupport.publish import edition, private, question_files, release, signs
from tests import given
from tests.publish.test_edits import course, run  # noqa: F401

FORMATS = sorted((given.ROOT / "tests/releases").glob("results_format_*/results"))
CHECK_CELL = {"cell_type": "code", "source": 'check("00.1", Echoer)'}
ANSWER = json.dumps({"cells": [CHECK_CELL | {"id": "x-00-1"}], "nbformat": 4}).encode()
MATERIAL = {
    "lessons/data/journal.jsonl": b'{"seed": 42}\n{"event": "start"}\n',
    "lessons/data/grades.csv": b"road,grade\nA1,4\n",
    "lessons/data/samples.zip": b"PK damaged",
    "lessons/data/__init__.py": b"",
    "lessons/flow.py": b"class Controller:\n    pass\n",
    "lessons/week1.ipynb": b'{"cells": [], "nbformat": 4}',
    "lessons/data/worksheet.ipynb": json.dumps({"cells": [CHECK_CELL], "nbformat": 4}).encode(),
    "lessons/data/paxos.csv": b"learner,id,value\nL1,7,x\n",
    "lessons/data/latency_100_200_run.csv": b"ms\n12\n",
    "docs/syllabus.md": b"# Syllabus\nIt begins with: This file holds the feedback on your submission.\n",
    "docs/2026-27 - Distributed Systems - Fall 2026.pdf": b"%PDF",
    "docs/05_kafka.zip": b"PK pictures",
    "lessons/data/people.csv": b"LastName,FirstName,ID,City\nDoe,Jane,1,Oslo\n",
    "lessons/data/notes.txt": b"We begin solution two with the hidden tests.\n",
    "lessons/data/program.bin": b"\x7fELF\0BEGIN SOLUTION",
}


def write(folder, files):
    for name, data in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(data)


def zipped(name, content):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr(name, content)
    return data.getvalue()


def tarred(name, content):
    data = io.BytesIO()
    member = tarfile.TarInfo(name)
    member.size = len(content)
    with tarfile.open(fileobj=data, mode="w:gz") as archive:
        archive.addfile(member, io.BytesIO(content))
    return data.getvalue()


@pytest.fixture
def root(tmp_path):
    write(tmp_path, MATERIAL)
    return tmp_path


def withheld(root):
    found = private.survey(root)
    assert found.added == sorted(MATERIAL)
    return list(found.withheld)


@pytest.mark.parametrize("results", FORMATS, ids=lambda path: path.parent.name)
@pytest.mark.parametrize("place", ["lessons/data/autumn", "labsupport/x", "lessons", "docs"])
def test_the_results_of_every_format_stay_out_and_the_material_beside_them_goes_in(root, results, place):
    shutil.copytree(results, root / place, dirs_exist_ok=True)
    assert all(name.startswith(f"{place}/") for name in withheld(root))


@pytest.mark.parametrize("results", FORMATS, ids=lambda path: path.parent.name)
def test_a_report_is_recognized_on_its_own(root, results):
    reports = [
        path for pattern in ("*.csv", "*.json*", "*.html", "*.zip", "*/*.html") for path in results.glob(pattern)
    ]
    reports += results.glob("gradescope/*")
    write(root, {f"lessons/{number}.dat": path.read_bytes() for number, path in enumerate(reports)})
    assert len(withheld(root)) == len(reports) > 5


SUBMISSIONS = {
    "a.txt": ANSWER,
    "quiz.ipynb": ANSWER.replace(b"x-00-1", b"check-60-1"),
    "a.bin": zipped("ada.tgz", tarred("work.ipynb", ANSWER)),
    "ames_101_9001_mine.py": b"from labsupport import Node\nclass RaftNode(Node): ...\n",
    "Ada_7_assignsubmission_file_essay.pdf": b"%PDF",
    "Lab 1_ada_attempt_2026-12-07-09-15-02.txt": b"Name: Ada Ames",
    "4711-90210 - Ada Ames - Dec 7, 2026 915 AM - essay.pdf": b"%PDF",
}


@pytest.mark.parametrize("name", SUBMISSIONS)
def test_a_submission_that_is_on_no_record_takes_its_folder_along(root, name):
    write(root, dict.fromkeys([f"lessons/{name}", f"docs/in/ada/{name}"], SUBMISSIONS[name]))
    write(root, {"docs/in/ben/essay.txt": b"mine"})
    assert withheld(root) == ["docs/in/", f"lessons/{name}"]
    assert f"left out docs/in/, because its file ada/{name} may" in next(private.survey(root).report([]))


@pytest.mark.parametrize("marker", ["### BEGIN SOLUTION", "# BEGIN HIDDEN TESTS", "=== BEGIN MARK SCHEME ==="])
def test_any_text_with_a_marker_stays_out_alone(root, marker):
    files = {f"lessons/data/{name}": marker.encode() for name in ("quiz.md~", "quiz.html", "quiz.py", "quiz")}
    files["lessons/data/notepad.txt"] = marker.encode("utf-16")
    files["lessons/data/long.tex"] = b"%" * (2 * signs.HEAD_BYTES - 8) + marker.encode()
    files["lessons/data/backup.zip"] = zipped("quiz.txt", marker)
    write(root, files)
    assert withheld(root) == sorted(files)


def test_a_marker_in_a_submitted_archive_does_not_free_its_folder(root):
    write(root, {"docs/in/Ada_7_assignsubmission_file_a.zip": zipped("a.py", "### BEGIN SOLUTION"), "docs/in/b": b"b"})
    assert withheld(root) == ["docs/in/"]


def test_in_an_own_folder_only_a_released_notebook_is_taken_on_trust(root):
    names = [f"{folder}/{name}.ipynb" for folder in ("lessons", "solutions") for name in ("60_quiz", "draft")]
    write(root, dict.fromkeys([*names, "lessons/lab_checks/l60_quiz/lesson.py"], b"### BEGIN SOLUTION"))
    found = private.survey(root, ["lessons"])
    assert list(found.withheld) == ["lessons/draft.ipynb"]
    assert found.released == ["lessons/60_quiz.ipynb", "lessons/lab_checks/l60_quiz/lesson.py"]


@pytest.mark.parametrize("names", ["Student", "LastName,FirstName"])
@pytest.mark.parametrize("ids", ["SIS User ID,SIS Login ID", "SIS Login ID"])
def test_every_form_of_the_canvas_gradebook_stays_out(root, names, ids):
    write(root, {"lessons/data/a.csv": f"{names},ID,{ids},Section,week-01 (7)\n".encode()})
    assert withheld(root) == ["lessons/data/a.csv"]


def put_on_record(root, folder):
    """Record a folder in root/results, as ``grade`` does."""
    with Downloads(root / "results") as downloads:
        downloads.add([str(root / folder)])
        downloads.commit()


def test_a_trial_of_the_grader_makes_no_submissions_and_frees_none(root):
    write(root, {"solutions/a.csv": b"1", "lessons/in/ada.ipynb": ANSWER, "lessons/in/essay.txt": b"mine"})
    write(root, {"docs/ben/lessons/essay.txt": b"also mine"})
    for folder in ("lessons", "solutions", "docs/ben/lessons"):
        put_on_record(root, folder)
    assert withheld(root) == ["docs/ben/lessons/", "lessons/in/"]
    assert private.survey(root, ["solutions"]).added == ["solutions/a.csv"]


@pytest.mark.parametrize(
    "text, names",
    [
        ("![a](our%20cluster.png) ![b](<our ring.png>)", ["our cluster.png", "our ring.png"]),
        ('![a](./our%20cluster.png "Ours (new)") and [b](b.csv#top)', ["our cluster.png", "b.csv"]),
        ("""<img src="our cluster.png" alt="key.png"> <img src='a%20b.png'>""", ["our cluster.png", "a b.png"]),
        ("(see ![a](shot%20(1).png), or key.png) ![](a.png =100x)", ["shot (1).png", "a.png"]),
        ("[a](key.txt%20sample.txt) [b](<key.txt sample.txt>)", ["key.txt sample.txt"] * 2),
        ("key.txt, <key.txt> and (key.txt) are not links", []),
    ],
)
def test_a_link_names_exactly_its_target(text, names):
    assert question_files.linked(text) == names


def test_a_name_alone_keeps_out_only_that_file(root):
    files = {"lessons/data/05_kafka_traces.zip": b"PK", "lessons/data/python_primer.ipynb": b"{}"}
    write(root, files)
    assert withheld(root) == list(files)


def test_a_loose_download_from_canvas_stays_out_whole(root):
    others = ("bellben_102_9002_essay.pdf", "colecy_LATE_103_text.html", "anon_x7Kp2_9004_notes.txt")
    files = {"lessons/amesada_101_9001_work.ipynb": ANSWER} | {f"lessons/{name}": b"mine" for name in others}
    write(root, files)
    assert withheld(root) == sorted(files)


@pytest.mark.parametrize("table", ["grades.csv", "changes.csv", "canvas.csv", "history.csv"])
def test_a_table_stays_out_after_a_spreadsheet_has_saved_it(root, table):
    rows = list(csv.reader((FORMATS[3] / table).read_text().splitlines()))
    workbook = openpyxl.Workbook()
    for row in rows:
        workbook.active.append(row)
    workbook.save(root / "lessons/data/a.xlsx")
    (root / "lessons/data/a.txt").write_text("\n".join("\t".join(row) for row in rows))
    assert withheld(root) == ["lessons/data/a.txt", "lessons/data/a.xlsx"]


@pytest.mark.parametrize("out, table", [("lessons", "midterm.csv"), (".", "lessons/midterm.csv")])
def test_a_table_that_the_term_names_stays_out(root, out, table):
    shutil.copytree(FORMATS[3], root / out, dirs_exist_ok=True)
    write(root / out, {"term.toml": f'[assignments.exam]\nmarks = "{table}"\n'.encode(), table: b"name,mark\nAda,9\n"})
    assert "lessons/midterm.csv" in withheld(root)


def test_an_unreadable_file_and_a_broken_link_are_left_out(root, monkeypatch):
    write(root, {"lessons/data/locked.csv": b"ms\n"})
    (root / "lessons/data/broken.csv").symlink_to("nowhere")
    open_file = pathlib.Path.open

    def refuse(path, *arguments, **options):
        if path.name == "locked.csv":
            raise PermissionError
        return open_file(path, *arguments, **options)

    monkeypatch.setattr(pathlib.Path, "open", refuse)
    assert withheld(root) == ["lessons/data/broken.csv", "lessons/data/locked.csv"]
    private.survey(root).copy("lessons/data", root / "copy", without=())
    assert (root / "copy/paxos.csv").exists()


def test_a_large_data_file_is_not_read_into_memory(root):
    with (root / "lessons/data/trace.bin").open("wb") as file:
        file.truncate(40_000_000)
    private.survey(root)  # This imports the lessons.
    tracemalloc.start()
    try:
        assert "lessons/data/trace.bin" in private.survey(root).added
        assert tracemalloc.get_traced_memory()[1] < 10_000_000
    finally:
        tracemalloc.stop()


def test_check_names_results_but_does_not_fail_for_them(course, capsys):  # noqa: F811
    shutil.copytree(FORMATS[3], course / "lessons/autumn")
    assert run(check=True) == 0
    assert "left out lessons/autumn/" in capsys.readouterr().out


def test_the_record_names_the_folder_that_was_graded_and_the_class_list(root):
    results = shutil.copytree(FORMATS[3], root / "results")
    shutil.copytree(results / "record/downloads/6fdee02c4d4d/files/week1", root / "lessons/data/renamed")
    shutil.copy(*results.glob("record/classes/*"), root / "lessons/people.csv")
    assert withheld(root) == ["lessons/data/renamed/", "lessons/people.csv"]


@pytest.mark.parametrize("place", ["lessons", "lessons/ours"])
def test_the_files_of_hidden_tests_stay_out_with_their_solved_notebook(root, place):
    write(root / place, {"solutions/60_quiz.ipynb": b"### BEGIN SOLUTION", "solutions/expected.csv": b"42"})
    assert len(withheld(root)) == 1


def test_a_link_is_followed_unless_it_leads_back(root):
    (root / "lessons/marks").symlink_to(FORMATS[3])
    (root / "lessons/data/up").symlink_to(root / "lessons")
    assert withheld(root) == ["lessons/marks/"]


def test_a_question_cannot_hand_out_a_private_file(root):
    shutil.copytree(FORMATS[3], root / "solutions/marks")
    table = {"marks/grades.csv": root / "solutions/marks/grades.csv"}
    question_files.require_fit(question_files.Files({}, table, {}), root)
    with pytest.raises(LearnerError, match="holds marks"):
        question_files.require_fit(question_files.Files(table, {}, {}), root)


def test_an_untouched_course_has_nothing_to_report():
    found = private.survey(given.lessons().parent)
    assert (found.withheld, found.added) == ({}, [])


def test_a_renewed_edition_keeps_no_trace_of_what_it_had_leaked(course, monkeypatch, capsys):  # noqa: F811
    shutil.copytree(FORMATS[3], course / "lessons/autumn")
    folder = course / "edition"
    with monkeypatch.context() as patch:
        patch.setattr(private, "survey", lambda root, _: private.Survey(root))
        assert "lessons/autumn/grades.csv" in edition.write(folder, [])
    write(folder, {"lessons/notes.txt": b"kept"})
    release.main(argparse.Namespace(for_learners=folder, lessons=["tour"]))
    assert "warning: the previous edition had" in capsys.readouterr().out
    assert not (folder / "lessons/autumn").exists() and (folder / "lessons/notes.txt").exists()
    with zipfile.ZipFile(course / "edition.zip") as archive:
        assert [name for name in archive.namelist() if b"autumn" in name.encode() + archive.read(name)] == []
