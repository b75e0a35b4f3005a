"""`update` in a Git clone keeps the learner's work, committed or not, and leaves no conflict markers."""

from __future__ import annotations

import itertools
import shutil

import pytest

from labsupport.errors import LearnerError, SetupError
from labsupport.workspace import carry_over, clone
from labsupport.workspace.folder import opened
from tests.workspace.clones import CHECKOUT, commit, git, update
from tests.workspace.editions import ANSWER, FIRST, IDL, LESSON, OTHER_LESSON, SECOND, edit, snapshot, sources


@pytest.fixture
def work(tmp_path):
    """Return a clone of the first version with an answer in it. Its origin already has the second version."""
    git(tmp_path, "init", "origin")
    commit(tmp_path / "origin", {**FIRST, "code.py": b"old", **CHECKOUT})
    git(tmp_path, "clone", "origin", "work")
    commit(tmp_path / "origin", {**SECOND, "code.py": b"new"})
    edit(tmp_path / "work" / LESSON, task=ANSWER)
    return tmp_path / "work"


def assert_updated(work):
    assert sources(work / LESSON) == sources(work.parent / "origin" / LESSON) | {"task": ANSWER}
    assert (work / OTHER_LESSON).read_bytes() == SECOND[OTHER_LESSON]
    assert (work / "code.py").read_text() == "new"
    assert git(work, "ls-files", "--unmerged") == ""
    assert any(b"return 42" in path.read_bytes() for path in work.glob("backups/*/lessons/*.ipynb"))


def test_uncommitted_work_stays_uncommitted(work):
    (work / IDL).write_text("mine")
    assert update(work).problems == []
    assert_updated(work)
    assert git(work, "rev-parse", "HEAD") == git(work, "rev-parse", "@{upstream}")
    assert git(work, "diff", "--name-only").split() == [LESSON, IDL]
    assert (work / IDL).read_text() == "mine"
    assert update(work).notes == []


def test_committed_work_gets_a_merge_commit(work):
    commit(work, {"notes.txt": b"mine"})
    update(work)
    assert_updated(work)
    assert git(work, "status", "--porcelain") == ""
    assert git(work, "rev-parse", "HEAD^2") == git(work, "rev-parse", "@{upstream}")
    assert (work / "notes.txt").read_text() == "mine"


@pytest.mark.parametrize("is_committed", [False, True])
def test_a_conflict_outside_the_lessons_changes_nothing(work, is_committed):
    (work / "code.py").write_text("mine")
    if is_committed:
        commit(work, {})
    before = (snapshot(work / "lessons"), git(work, "status", "--porcelain"), git(work, "rev-parse", "HEAD"))
    with pytest.raises((SetupError, LearnerError), match=r"code\.py"):
        update(work)
    assert (snapshot(work / "lessons"), git(work, "status", "--porcelain"), git(work, "rev-parse", "HEAD")) == before


@pytest.mark.parametrize("operation", ["merge", "rebase", "stash"])
def test_conflict_markers_from_git_are_repaired(work, operation):
    if operation == "stash":
        git(work, "stash")
        git(work, "pull")
        git(work, "stash", "pop", check=False)
    else:
        commit(work, {})
        git(work, "pull", "--rebase" if operation == "rebase" else "--no-rebase", check=False)
    assert "<<<<<<<" in (work / LESSON).read_text()
    assert update(work).problems == []
    assert_updated(work)


def test_an_interrupted_update_keeps_the_answer_in_place(work, monkeypatch):
    commit(work, {})
    run = clone.Repository.run
    for interrupted in itertools.count():
        copy = shutil.copytree(work, work.with_name(f"copy-{interrupted}"))
        calls = itertools.count()

        def run_until_interrupted(repository, command, *arguments, calls=calls, interrupted=interrupted, **options):
            output = run(repository, command, *arguments, **options)
            if command in ("fetch", "update-index", "commit-tree", "merge") and next(calls) == interrupted:
                raise KeyboardInterrupt
            return output

        with monkeypatch.context() as patch:
            patch.setattr(clone.Repository, "run", run_until_interrupted)
            try:
                update(copy)
                break
            except KeyboardInterrupt:
                assert sources(copy / LESSON)["task"] == ANSWER
        update(copy)
        assert_updated(copy)
    assert interrupted >= 5


def test_a_damaged_notebook_does_not_block_the_update(work):
    (work / LESSON).write_text('{"cells": [')
    [problem] = update(work).problems
    assert "is not valid JSON" in problem.what
    assert (work / LESSON).read_text() == '{"cells": ['
    assert (work / "code.py").read_text() == "new"


@pytest.mark.parametrize("is_pushed", [False, True])
def test_answers_are_carried_over_from_a_clone_even_if_they_were_pushed(work, tmp_path, is_pushed):
    if is_pushed:
        commit(work, {})
        git(work, "push", "--set-upstream", "origin", "HEAD:mine")
    with opened(tmp_path / "new") as folder:
        folder.update(SECOND)
        carry_over.carry_over(work, folder)
    assert sources(tmp_path / "new" / LESSON)["task"] == ANSWER


def test_answers_that_were_pushed_to_the_tracked_branch_never_count_as_the_courses_text(work, tmp_path):
    course_branch = git(work, "rev-parse", "--abbrev-ref", "@{upstream}").strip()
    without_ids = b'{"cells": [{"cell_type": "code", "metadata": {}, "source": ["1"]}], "metadata": {}}'
    commit(work, {"lessons/scratch.ipynb": without_ids})
    git(work, "push", "--set-upstream", "origin", "HEAD:mine")
    assert update(work).problems == []
    with opened(tmp_path / "new") as folder:
        folder.update(SECOND)
        carry_over.carry_over(work, folder)
    assert sources(tmp_path / "new" / LESSON)["task"] == ANSWER
    git(work, "branch", "--set-upstream-to", course_branch)
    update(work)
    assert sources(work / LESSON) == sources(work.parent / "origin" / LESSON) | {"task": ANSWER}
    assert (work / "lessons" / "scratch.ipynb").read_bytes() == without_ids
