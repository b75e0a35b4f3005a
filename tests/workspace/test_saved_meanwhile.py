"""An update keeps a notebook that JupyterLab saves while the update runs, at whichever step that happens."""

import errno
import itertools
import os
import shutil
import stat

import pytest

from labsupport.workspace import trust
from labsupport.workspace.folder import opened
from tests.workspace.editions import ANSWER, FIRST, LESSON, OTHER_LESSON, SECOND, edit, sources

LATE = "saved = 'during the update'"
STEPS = [(trust, "carry"), (os, "fsync"), (os, "link"), (os, "replace"), (os, "unlink")]
WITHDRAWN = {name: data for name, data in SECOND.items() if name != LESSON}


def update(path, files):
    with opened(path) as folder:
        folder.update(files)
    return folder


@pytest.fixture
def work(tmp_path, monkeypatch):
    monkeypatch.setattr(os, "fsync", lambda _: None)
    return update(tmp_path / "work", FIRST).path


@pytest.fixture
def no_hard_links(monkeypatch):
    def refuse(*_):
        raise OSError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr(os, "link", refuse)


def update_with_a_save(path, files, step):
    """Save the lesson just before the step with this number. Return the folder, or None if there is no such step."""
    steps = itertools.count()
    saves = []

    def preceded_by_save(function):
        def call(*arguments, **options):
            if next(steps) == step and (path / LESSON).exists():
                edit(path / LESSON, task=LATE)
                saves.append(step)
            return function(*arguments, **options)

        return call

    with pytest.MonkeyPatch.context() as patch:
        for module, name in STEPS:
            patch.setattr(module, name, preceded_by_save(getattr(module, name)))
        folder = update(path, files)
    return folder if saves else None


@pytest.mark.parametrize(
    ("answer", "files"), [(ANSWER, SECOND), ("", SECOND), ("", WITHDRAWN)], ids=["edited", "unedited", "withdrawn"]
)
def test_a_save_at_any_step_is_kept_and_the_next_update_merges_it(work, tmp_path, answer, files):
    if answer:
        edit(work / LESSON, task=answer)
    refusals = 0
    for step in itertools.count():
        copy = shutil.copytree(work, tmp_path / f"copy-{step}")
        if not (folder := update_with_a_save(copy, files, step)):
            break
        assert sources(copy / LESSON)["task"] == LATE, step
        assert (copy / OTHER_LESSON).read_bytes() == SECOND[OTHER_LESSON]
        assert list(copy.rglob("*.partial")) == []
        if files is SECOND and sources(copy / LESSON)["text"] == "Old text":
            [problem] = folder.problems
            assert f"{LESSON} was saved during the update" in problem.what and problem.do == "update again"
            refusals += 1
            assert not update(copy, files).problems
            assert sources(copy / LESSON).items() >= {"task": LATE, "text": "New text"}.items()
    assert step > 10 and (refusals or files is WITHDRAWN)


@pytest.mark.parametrize("links", ["work", "no_hard_links"])
def test_a_save_that_replaces_the_file_while_the_update_signs_it_is_kept(work, tmp_path, monkeypatch, request, links):
    def save(*_):
        edit(shutil.copy(work / LESSON, tmp_path / "saved.ipynb"), task=LATE)
        os.replace(tmp_path / "saved.ipynb", work / LESSON)

    request.getfixturevalue(links)
    edit(work / LESSON, task=ANSWER)
    (work / LESSON).chmod(0o640)
    with monkeypatch.context() as patch:
        patch.setattr(trust, "carry", save)
        [problem] = update(work, SECOND).problems
    assert "was saved during the update" in problem.what
    assert not update(work, SECOND).problems
    assert sources(work / LESSON).items() >= {"task": LATE, "text": "New text"}.items()
    assert stat.S_IMODE((work / LESSON).stat().st_mode) == 0o640
