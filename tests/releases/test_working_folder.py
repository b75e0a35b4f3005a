"""A working folder that release 1.2.0 created keeps its answers and its progress when it is updated."""

from __future__ import annotations

import shutil

import nbformat

from labsupport import locations
from labsupport.documents import versions
from labsupport.workspace import folder
from tests.releases.stored import files_of


def sources(path, tag=None):
    cells = nbformat.read(path, 4).cells
    return {cell.id: cell.source for cell in cells if tag is None or tag in cell.metadata.get("tags", [])}


def test_an_update_gives_the_current_lessons_with_all_answers(tmp_path):
    old = files_of("308d9e2d") / "working_folder"
    new = shutil.copytree(old, tmp_path / "course")
    with folder.opened(new) as opened:
        opened.update(versions.files_in(locations.COURSE, "lessons"))
    assert opened.problems == []
    solved = sorted(old.glob("lessons/[0-9]*.ipynb"))
    assert len(solved) == 21
    for path in solved:
        current = sources(locations.COURSE / "lessons" / path.name)
        assert sources(new / "lessons" / path.name) == current | sources(path, "exercise")
    added = "lessons/21_telethon.ipynb"
    assert sources(new / added) == sources(locations.COURSE / added)
    assert (new / "lessons/idl/telethon.proto").is_file()
    progress = "lessons/.lab-progress.jsonl"
    assert (new / progress).read_bytes() == (old / progress).read_bytes()
