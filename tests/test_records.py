"""The records of the course's own files are up to date."""

import subprocess
import sys

import pytest

from labsupport.documents import shipped, versions
from labsupport.instructor.site import scene_cells
from tests.support import given, records

__test__ = not records.IS_FORK  # A fork's records must stay as they came. A skip would fail under --no-skips.

FOR_INSTRUCTORS = (
    "If you are adapting the course for your class, create the file for-learners.txt, which may be empty, and do "
    "nothing else. These tests then no longer apply."
)
RECORD = f"{FOR_INSTRUCTORS}\nOnly if your change is for the public course, run: {records.COMMAND}"


def test_the_list_of_shipped_files_has_exactly_the_courses_files():
    differing = sorted(shipped.listed() ^ set(records.course_files()))
    assert not differing, f"{shipped.LIST.name} is out of date for {differing}.\n{RECORD} [--add NEW_FILE ...]"


def test_the_present_version_of_every_lesson_is_recorded():
    known = versions.released()
    lessons = records.unedited_lessons()
    unknown = [name for name, data in lessons.items() if versions.digest(data) not in known.get(name, {})]
    assert not unknown, f"{versions.RELEASED_FILE.name} is out of date for {unknown}.\n{RECORD}"


@pytest.mark.parametrize("number", scene_cells.WRITTEN_FOR)
def test_a_scene_was_written_for_the_present_code_of_its_experiment(number):
    assert records.scene_digest(number) == scene_cells.WRITTEN_FOR[number][1], (
        f"The live experiment of {number} has changed.\n{FOR_INSTRUCTORS}\n"
        "Only if your change is for the public course, make its script in labsupport/instructor/site/scenes.py fit, "
        f"and run: {records.COMMAND} --scene {number}"
    )


@pytest.mark.second
def test_a_fork_with_a_private_file_is_told_what_to_do_and_cannot_record_it(tmp_path):
    fork = given.copy_course(tmp_path, "tests/exercises/", "tests/releases/")
    private = "docs/exam.md"
    (fork / private).write_text("The answer is 42.")
    recorded = {path: path.read_bytes() for path in (fork / "labsupport" / "publish").iterdir()}

    def run(*arguments):
        return subprocess.run([sys.executable, "-m", *arguments], cwd=fork, capture_output=True, text=True)

    test_the_list = ("pytest", "tests/test_records.py", "-k", "list_of_shipped")
    told = run(*test_the_list).stdout
    assert f"out of date for {[private]}" in told
    assert told.index("create the file for-learners.txt") < told.index(records.COMMAND)
    assert f"nothing was recorded: {private}" in run("tests.support.records").stderr

    (fork / "for-learners.txt").touch()
    assert run(*test_the_list).returncode == pytest.ExitCode.NO_TESTS_COLLECTED
    assert "nothing was recorded" in run("tests.support.records", "--add", private).stderr
    assert recorded == {path: path.read_bytes() for path in recorded}

    # The opposite fault: a contributor must be able to add a file.
    (fork / "for-learners.txt").unlink()
    assert run("tests.support.records", "--add", private).returncode == 0
    assert run(*test_the_list).returncode == 0
