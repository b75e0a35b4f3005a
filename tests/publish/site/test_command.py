"""The `site` command rejects bad input before it records anything, and never destroys a user's files."""

import sys

import pytest
import yaml

from labsupport import cli, environment
from labsupport.environment import ROOT, programs
from labsupport.errors import LearnerError, SetupError
from labsupport.instructor.site import command, destination, recordings
from labsupport.lessons import catalogue


@pytest.fixture
def rejection(monkeypatch, capsys, tmp_path):
    """Return a function that runs the command in `tmp_path`, expects the exit status 2, and returns the message."""
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(environment, "enter", lambda argv: None)
    monkeypatch.setattr(programs, "bring", lambda packages: None)
    monkeypatch.setattr(recordings, "is_recorded", lambda *_: pytest.fail("the command went on to record a lesson"))

    def run(*arguments):
        assert cli.main(["site", "--cache", "cache", *arguments]) == 2
        return capsys.readouterr().err

    return run


def write_files(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def read_files(folder):
    files = [path for path in folder.rglob("*") if path.is_file() and path.name != destination.MANIFEST]
    return {str(path.relative_to(folder)): path.read_text() for path in files}


@pytest.mark.parametrize(("lessons", "message"), [("00,97", "There is no lesson 97"), (",", "names no lesson")])
def test_a_bad_list_of_lessons_is_rejected(rejection, tmp_path, lessons, message):
    assert message in rejection("--out", "site", "--lessons", lessons)
    assert list(tmp_path.iterdir()) == []


def test_lessons_are_built_once_each_and_in_course_order():
    assert [lesson.number for lesson in catalogue.chosen_lessons("10, 0,10")] == ["00", "10"]


def test_a_folder_with_other_files_is_rejected_and_kept(rejection, tmp_path):
    write_files(tmp_path, {"site/index.html": "mine"})
    assert "is not a site that this command built" in rejection("--out", "site")
    assert read_files(tmp_path) == {"site/index.html": "mine"}


@pytest.mark.parametrize("option", ["--out", "--cache"])
def test_a_file_is_rejected_as_a_folder(rejection, tmp_path, option):
    write_files(tmp_path, {"file": "mine"})
    assert f"pass a writable folder to {option}" in rejection("--out", "site", option, "file")


def test_a_cache_inside_the_site_is_rejected(rejection):
    assert "would be published" in rejection("--out", "site", "--cache", "site/cache")


def test_python_3_10_is_rejected(monkeypatch):
    with monkeypatch.context() as patch, pytest.raises(SetupError, match=r"3\.11 or newer, and this is Python 3\.10"):
        patch.setattr(sys, "version_info", (3, 10, 14))
        command.main(None)


def test_a_new_site_replaces_the_earlier_one_and_keeps_added_files(tmp_path):
    out = write_files(tmp_path / "out", {".git/HEAD": "mine"})
    destination.prepare(out)
    destination.replace(
        out, write_files(tmp_path / "first", {"lessons/00.html": "old", "lab/index.html": "old"}), tmp_path
    )
    write_files(out, {"CNAME": "mine"})
    destination.prepare(out)
    destination.replace(out, write_files(tmp_path / "second", {"lessons/10.html": "new"}), tmp_path)
    assert read_files(out) == {".git/HEAD": "mine", "CNAME": "mine", "lessons/10.html": "new"}


def test_a_new_site_does_not_overwrite_an_added_file(tmp_path):
    out = tmp_path / "out"
    destination.prepare(out)
    destination.replace(out, write_files(tmp_path / "first", {"index.html": "old"}), tmp_path)
    write_files(out, {"lab/index.html": "mine"})
    with pytest.raises(LearnerError, match="did not create"):
        destination.replace(
            out, write_files(tmp_path / "second", {"index.html": "new", "lab/index.html": "new"}), tmp_path
        )
    assert read_files(out) == {"index.html": "old", "lab/index.html": "mine"}


def test_the_workflow_publishes_the_folder_that_it_builds():
    steps = yaml.safe_load((ROOT / ".github/workflows/pages.yml").read_text())["jobs"]["build"]["steps"]
    (build,) = [step["run"] for step in steps if "labsupport site" in step.get("run", "")]
    (upload,) = [step["with"]["path"] for step in steps if "upload-pages-artifact" in step.get("uses", "")]
    arguments = cli._parser().parse_args(build.replace('"', "").split()[3:])
    assert str(arguments.out) == upload.replace("${{ runner.temp }}", "$RUNNER_TEMP")
