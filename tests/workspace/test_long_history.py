"""`update` starts no more Git processes for ten times as many commits."""

from unittest import mock

import pytest

from labsupport.workspace import repository
from tests.workspace import histories
from tests.workspace.clones import commit, update
from tests.workspace.editions import FIRST, LESSON, OTHER_LESSON, edit, sources

LESSONS = {name: FIRST[name] for name in (LESSON, OTHER_LESSON)}


def behind(root, commits, author, is_committed):
    root.mkdir()
    work = histories.clone_behind(root, LESSONS, commits, author)
    for number in range(commits if is_committed else 0):
        edit(work / LESSON, demo=f"rate = {number}")
        commit(work, {})
    return work


@pytest.mark.parametrize(("author", "is_committed"), [(histories.INSTRUCTOR, True), ("test@example.invalid", False)])
def test_the_number_of_git_calls_does_not_follow_the_number_of_commits(tmp_path, capsys, author, is_committed):
    calls = []
    for commits in (4, 40):
        work = behind(tmp_path / str(commits), commits, author, is_committed)
        with mock.patch.object(repository.subprocess, "run", wraps=repository.subprocess.run) as run:
            update(work)
        calls.append(run.call_count)
        assert sources(work / OTHER_LESSON) == {"text": f"Revision {commits - 1}", "task": histories.NOTE}
        assert f"Merging {commits} commit(s)" in capsys.readouterr().err
    assert 0 < calls[1] <= calls[0]


def test_the_unedited_lesson_is_found_beyond_the_first_batch(tmp_path, monkeypatch):
    monkeypatch.setattr(repository, "BATCH_SIZE", 2)
    work = behind(tmp_path / "root", 5, histories.INSTRUCTOR, is_committed=True)
    update(work)
    assert list(sources(work / LESSON).values()) == ["Revision 4", "import math, time", "rate = 4", histories.NOTE]
