"""The tour's tasks have the same tools as the exercises, although its notebooks lie in a subfolder."""

import sys

import pytest

from labsupport import cli, locations
from labsupport.documents import starters
from labsupport.lessons import catalogue
from labsupport.notebook import record
from labsupport.notebook.slips.vocabulary import Vocabulary
from labsupport.workspace import inventory
from tests.support.kernels import lab_variables, started_kernel
from tests.workspace.clones import write


@pytest.fixture
def lessons(tmp_path, monkeypatch):
    monkeypatch.delenv(record.ENVIRONMENT)
    write(tmp_path, {locations.RECORD_FILE: b"{}", "lessons/idl/mine.proto": b"mine"})
    for folder in ("lessons/tour", "solutions/tour"):
        (tmp_path / folder).mkdir(parents=True)
    return tmp_path / "lessons"


@pytest.mark.parametrize("folder", ["lessons/tour", "solutions/tour"])
def test_a_kernel_uses_the_lessons_files_and_the_progress_of_its_own_folder(lessons, tmp_path, folder):
    with started_kernel(tmp_path / folder, lab_variables(tmp_path)) as kernel:
        assert not kernel.run("from labsupport import course_file, hint\nhint('T.1')").error
        assert kernel.run("print(course_file('idl/mine.proto').read_text())").stdout == "mine\n"
    assert list(tmp_path.rglob(record.FILE_NAME)) == [(tmp_path / folder).parent / record.FILE_NAME]


def test_the_progress_of_the_solutions_does_not_move_to_another_copy(lessons, tmp_path):
    write(tmp_path, {f"{folder}/{record.FILE_NAME}": b"{}" for folder in ("lessons", "solutions")})
    (tmp_path / locations.RECORD_FILE).unlink()
    write(tmp_path, {"labsupport/__main__.py": b""})
    assert inventory.take(tmp_path, tmp_path / "new").progress == [f"lessons/{record.FILE_NAME}"]


def test_the_browser_edition_uses_them_too(lessons, monkeypatch):
    monkeypatch.chdir(lessons / "tour")
    with monkeypatch.context() as patch:
        patch.setattr(sys, "platform", "emscripten")
        paths = [record.path(), locations.course_file("idl/mine.proto")]
    assert [path.resolve() for path in paths] == [lessons / record.FILE_NAME, lessons / "idl/mine.proto"]


def test_an_instructors_lessons_are_found_from_the_tour(lessons, monkeypatch):
    added = []
    ours = lessons / catalogue.CHECKS_FOLDER / "l50_tokens"
    ours.mkdir(parents=True)
    monkeypatch.chdir(lessons / "tour")
    monkeypatch.setattr(catalogue, "add_lessons", added.append)
    catalogue.add_lessons_beside_notebook()
    assert added == []  # An update leaves such a folder behind when it withdraws the last lesson.
    (ours / "lesson.py").touch()
    catalogue.add_lessons_beside_notebook()
    assert added == [lessons / catalogue.CHECKS_FOLDER]


def test_the_commands_check_a_task_and_give_its_hints(tmp_path, capsys):
    task = catalogue.find("T.1")
    (tmp_path / "answer.py").write_text(catalogue.solution_of(task))
    assert cli.main(["hint", "T.1"]) == 0
    assert task.hints[0][:20] in capsys.readouterr().out
    assert cli.main(["check", "T.1", str(tmp_path / "answer.py")]) == 0
    assert cli.main(["hint", "T.8"]) == 2
    assert "choose from T.1, T.2" in capsys.readouterr().err


@pytest.mark.parametrize("lesson", catalogue.TOUR, ids=lambda lesson: lesson.exercises[0].id)
def test_a_tasks_vocabulary_and_starter_code_are_known(lesson):
    [task] = lesson.exercises
    assert Vocabulary.of(task).attributes
    assert not starters.is_begun(task, [starters.of_lesson(lesson)[task.id]])
    assert starters.is_begun(task, [catalogue.solution_of(task)])
