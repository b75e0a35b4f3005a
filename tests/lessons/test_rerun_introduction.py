"""An edit to the first programs of lessons 00 and 01 takes effect when their cells run again."""

from __future__ import annotations

import pytest

from tests.lessons.kernel import ROOT, scratch  # noqa: F401
from tests.lessons.rerun import opened_lesson

pytestmark = pytest.mark.usefixtures("scratch")


def output_after_edit(lesson, cell_id, old, new):
    source = lesson.cells[cell_id].source
    assert old in source
    run = lesson.run(cell_id, source.replace(old, new))
    assert run.errors == []
    return run.text


def test_an_edited_etcd_program_shows_only_its_new_value(tmp_path):
    with opened_lesson(ROOT / "solutions" / "00_start_here.ipynb", tmp_path) as lesson:
        lesson.run_cleanly("setup", "etcd-write")
        shown = output_after_edit(lesson, "etcd-write", "written before the crash", "edited")
    assert "edited" in shown
    assert "written before" not in shown


def test_an_edited_redis_worker_replaces_the_old_one(tmp_path):
    with opened_lesson(ROOT / "solutions" / "01_why_distributed.ipynb", tmp_path) as lesson:
        lesson.run_cleanly("services", "add-file", "count-harness", "count-once")
        output_after_edit(lesson, "add-file", 'incr("count")', 'incr("count", 1234)')
        assert "1234000" in lesson.run("count-once").text
