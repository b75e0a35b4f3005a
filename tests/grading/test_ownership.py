"""The grader replaces no file that it did not write, and closes a new results folder to other users."""

from __future__ import annotations

import pathlib
import stat
from unittest import mock

import pytest

from labsupport.errors import LearnerError
from labsupport.instructor.grading import migration, record_paths
from labsupport.instructor.grading.reports import exports, pages, register
from labsupport.instructor.grading.review.desk import Desk
from tests.grading import downloads

CLASS_LIST = 'Student,ID,SIS User ID,SIS Login ID,Section,Lesson 00 (77)\n"Doe, Ann",47,,ann,A,\n'


def grade_into(folder):
    return downloads.run(folder, {f"doeann_47_1_{downloads.FIRST}": downloads.RIGHT}, listed=CLASS_LIST)


def write(path, text="mine"):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text)
    return path


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


def test_a_file_with_the_name_of_any_output_survives_repeated_runs(tmp_path):
    out = grade_into(tmp_path / "first").out
    written = {str(path.relative_to(out)) for path in out.rglob("*") if path.is_file()}
    # The instructor may write the first three, and the others are the record itself.
    inputs = ("term.toml", "changes.csv", ".gitignore", "journal.jsonl", "record/")
    replaced = {name for name in written if not name.startswith(inputs)}
    assert {"grades.csv", "index.html", "canvas_00.csv"} <= replaced
    deleted = {"canvas_term.csv", "gradescope/settings.json"}
    for number, name in enumerate(sorted(replaced.difference(exports.names_for("00")) | deleted)):
        folder = tmp_path / str(number)
        mine = write(folder / "out" / name)
        for _ in range(2):
            with pytest.raises(LearnerError, match="the grader did not create"):
                grade_into(folder)
        assert mine.read_text() == "mine"
    mine.unlink()
    assert grade_into(folder).status == 0


def test_other_files_stay_and_a_second_run_adds_none(tmp_path):
    names = ("notes.txt", "canvas.csv", "canvas_export.csv", "moodle_worksheet.csv", "gradescope/autograder.zip")
    own = [write(tmp_path / "out" / name) for name in names]
    write(tmp_path / "out/term.toml", "partial = true\n")
    out = grade_into(tmp_path).out
    before = sorted(out.rglob("*"))
    assert grade_into(tmp_path).status == 0
    assert sorted(out.rglob("*")) == before
    assert {path.read_text() for path in own} == {"mine"}


def test_what_is_edited_or_added_between_runs_is_backed_up_once(tmp_path):
    out = grade_into(tmp_path).out
    edited = ("grades.csv", "canvas_00.csv")
    added = ("canvas_term.csv", "moodle_00.csv", "learners/notes.html", "gradescope/settings.json")
    for name in (*edited, *added):
        write(out / name, f"my {name}")
    assert "were copied to backups/" in " ".join(grade_into(tmp_path).printed.split())
    assert grade_into(tmp_path).status == 0
    [backup] = (out / "backups").iterdir()
    copies = {str(path.relative_to(backup)): path.read_text() for path in backup.rglob("*.*")}
    assert copies == {name: f"my {name}" for name in (*edited, *added)}


def test_a_file_that_is_saved_after_a_failed_first_run_is_backed_up(tmp_path):
    with pytest.raises(LearnerError, match="no file or folder"):
        downloads.run(tmp_path, {})
    write(tmp_path / "out/grades.csv")
    out = grade_into(tmp_path).out
    assert [path.read_text() for path in out.glob("backups/*/*")] == ["mine"]


def test_only_the_tables_of_an_earlier_release_are_backed_up_and_only_once(tmp_path):
    out = grade_into(tmp_path).out
    (out / record_paths.OUTPUTS).unlink()
    write(out / "grades.csv")
    for _ in range(2):
        assert grade_into(tmp_path).status == 0
    [backup] = (out / "backups").iterdir()
    assert {path.suffix for path in backup.iterdir()} == {".csv"} and (backup / "grades.csv").read_text() == "mine"


@pytest.mark.parametrize("step", [register, pages])
@pytest.mark.parametrize("is_edited", [False, True])
def test_after_an_interruption_only_an_edited_table_is_backed_up(tmp_path, monkeypatch, step, is_edited):
    out = grade_into(tmp_path).out
    with monkeypatch.context() as patch, pytest.raises(KeyboardInterrupt):
        patch.setattr(step, "write", mock.Mock(side_effect=KeyboardInterrupt))
        downloads.run(tmp_path, {f"roejo_48_2_{downloads.FIRST}": downloads.PARTLY})
    if is_edited:
        write(out / "grades.csv")
    grade_into(tmp_path)
    assert [path.read_text() for path in out.glob("backups/*/*")] == ["mine"] * is_edited


def test_a_table_that_is_saved_while_the_pages_are_written_is_backed_up(tmp_path, monkeypatch):
    with monkeypatch.context() as patch:
        patch.setattr(pages, "write", lambda results, folder, stamps: write(folder / "grades.csv"))
        grade_into(tmp_path)
    out = grade_into(tmp_path).out
    assert [path.read_text() for path in out.glob("backups/*/*")] == ["mine"]


@pytest.mark.parametrize("in_review", [False, True])
def test_a_file_with_the_name_of_an_assignments_first_export_is_backed_up(tmp_path, in_review):
    write(tmp_path / "out/canvas_00.csv")
    out = grade_into(tmp_path).out
    write(out / "canvas_exam.csv")
    write(out / "exam.csv", "name,mark\nAnn Doe,7\n")
    with (out / "term.toml").open("a") as policy:
        policy.write('\n[assignments.exam]\npoints = 10\nmarks = "exam.csv"\n')
    Desk(out, downloads.MODULES).export({}) if in_review else grade_into(tmp_path)
    copies = {path.name: path.read_text() for path in out.glob("backups/*/*")}
    assert copies == {"canvas_00.csv": "mine", "canvas_exam.csv": "mine"}


@pytest.mark.parametrize(("before", "after"), [(0o755, 0o750), (0o2775, 0o2770), (0o700, 0o700), (0o1777, 0o1777)])
def test_the_first_run_removes_only_the_permissions_of_others(tmp_path, before, after):
    tmp_path.chmod(before)
    with migration.opened(tmp_path):
        assert mode_of(tmp_path) == after
    tmp_path.chmod(0o755)
    with migration.opened(tmp_path):
        assert mode_of(tmp_path) & 0o777 == 0o755


def test_a_refused_chmod_is_no_error(tmp_path, monkeypatch):
    def refuse(*_):
        raise PermissionError

    tmp_path.chmod(0o755)
    monkeypatch.setattr(pathlib.Path, "chmod", refuse)
    with migration.opened(tmp_path):
        assert mode_of(tmp_path) == 0o755
