"""A kernel finds the same files and the same progress, whichever folder of the course it starts in."""

import pytest

from labsupport import course_file, locations
from labsupport.notebook import record
from tests.support import given
from tests.workspace.clones import write
from tests.workspace.editions import sources

FOLDERS = [".", "lessons", "lessons/idl", "notes/week1"]


@pytest.fixture(params=[locations.RECORD_FILE, "labsupport/__main__.py"], ids=["working folder", "checkout"])
def course(request, tmp_path, monkeypatch):
    monkeypatch.delenv(record.ENVIRONMENT, raising=False)
    names = [request.param, "lessons/idl/greeter.proto", "notes/week1/notes.md", "raft.py"]
    write(tmp_path, dict.fromkeys(names, b"service Mine {}"))
    return tmp_path


def test_all_folders_share_one_progress_record_which_includes_an_earlier_one(course, monkeypatch):
    (course / record.FILE_NAME).write_text('{"kind": "check", "exercise": "earlier"}')
    for folder in FOLDERS:
        monkeypatch.chdir(course / folder)
        record.add("check", exercise=folder)
    assert [entry["exercise"] for entry in record.entries("check")] == ["earlier", *FOLDERS]
    assert len((course / "lessons" / record.FILE_NAME).read_text().splitlines()) == len(FOLDERS)


def test_all_folders_find_the_learners_own_files(course, monkeypatch):
    cells = sources(given.path("lessons/02_grpc.ipynb"))
    [find_folder] = [line for line in cells["protoc"].splitlines() if line.startswith("idl_dir =")]
    shipped = (locations.COURSE / "lessons/idl/greeter.proto").read_text()
    (course / "lessons/idl/greeter.proto").write_text(f"{shipped}// Mine")
    for folder in FOLDERS:
        monkeypatch.chdir(course / folder)
        namespace = {"course_file": course_file}
        exec(f"{find_folder}\n{cells['idl-read']}", namespace)
        assert namespace["definition"].endswith("// Mine")
        assert course_file("raft.py").samefile(course / "raft.py")


def test_a_notebook_outside_the_course_gets_the_packages_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert course_file("idl") == locations.COURSE / "lessons" / "idl"
    assert str(course_file("missing.py")) == "missing.py"
