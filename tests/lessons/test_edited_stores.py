"""The first program on each store runs a learner's edit, and the lesson can be left right after it."""

from __future__ import annotations

import re

import nbformat
import pytest

from tests.lessons.kernel import ROOT, scratch  # noqa: F401
from tests.lessons.rerun import opened_lesson

pytestmark = pytest.mark.usefixtures("scratch")


def opened(number, folder):
    [notebook] = ROOT.glob(f"solutions/{number}_*.ipynb")
    return opened_lesson(notebook, folder)


def text_of_cell(name, cell_id):
    cells = nbformat.read(ROOT / "solutions" / f"{name}.ipynb", 4).cells
    return next(cell.source for cell in cells if cell.id == cell_id)


def output_after_edit(lesson, cell_id, old, new):
    source = lesson.cells[cell_id].source
    assert old in source
    run = lesson.run(cell_id, source.replace(old, new))
    assert run.errors == []
    return run.text


def leave(lesson):
    lesson.run_cleanly("cleanup")
    assert lesson.state().servers == {}


def test_etcd_runs_an_edited_election_and_bob_can_take_over(tmp_path):
    with opened("09", tmp_path) as lesson:
        lesson.run_cleanly("sitting-2-setup", "etcd-election")
        assert "leader: amy" in output_after_edit(lesson, "etcd-election", '"ann"', '"amy"')
        [answer] = re.findall(r"```python(.*?)```", text_of_cell("09_leader_election", "lease-after"), re.S)
        answer = answer.replace("ttl_s=2", "ttl_s=60")  # Bob's key must outlast a stall of the machine.
        assert "leader: bob" in output_after_edit(lesson, "etcd-try", "\nprint(", answer + "print(")
        leave(lesson)


def test_dynamodb_runs_an_edited_update(tmp_path):
    with opened("08", tmp_path) as lesson:
        lesson.run_cleanly("sitting-4-setup", "dynamodb-tables", "add")
        assert "visits: 7" in output_after_edit(lesson, "add", '{"N": "1"}', '{"N": "7"}')
        leave(lesson)


def test_postgresql_runs_an_edited_transaction(tmp_path):
    with opened("15", tmp_path) as lesson:
        lesson.run_cleanly("setup", "servers", "withdraw-run")
        assert "savings: the total was 70, paid 30" in output_after_edit(lesson, "withdraw-run", "80", "30")
        leave(lesson)


@pytest.mark.long
def test_cassandra_runs_an_edited_insert_and_leaves_no_session_reconnecting(tmp_path):
    with opened("08", tmp_path) as lesson:
        lesson.run_cleanly("sitting-3-setup", "cassandra-first", "consistency")
        assert "value=25" in output_after_edit(lesson, "cassandra-first", '"kitchen", 20', '"kitchen", 25')
        leave(lesson)
        assert lesson.run("own", "session.is_shutdown").text == "True"


@pytest.mark.long
def test_zookeeper_runs_an_edited_election(tmp_path):
    with opened("09", tmp_path) as lesson:
        lesson.run_cleanly("sitting-3-setup", "line")
        assert "has left: ben" in output_after_edit(lesson, "line", 'b"bob"', 'b"ben"')
        leave(lesson)
