"""Lessons 12, 13 and 15 give their results after a learner has edited, stopped or repeated cells out of order."""

from __future__ import annotations

import pytest

from tests.lessons.kernel import ROOT, scratch  # noqa: F401
from tests.lessons.rerun import opened_lesson
from tests.support.waiting import until

pytestmark = pytest.mark.usefixtures("scratch")

# The learner calls a worker in the notebook. Like the reference solution, it stays subscribed after the stop button.
OWN_WORKER = """
own_connection = connect()
own_channel = own_connection.channel()
for _ in own_channel.consume("jobs", inactivity_timeout=0.1):
    print("waiting", flush=True)
"""
# This presses stop when the driver's JVM has created its context, but Python has not yet stored it.
STOP_WHILE_CONNECTING = """
spark_startup.result()
from unittest import mock
from pyspark import SparkContext

def initialize_and_stop(self, conf, initialize=SparkContext._initialize_context):
    initialize(self, conf)
    raise KeyboardInterrupt

with mock.patch.object(SparkContext, "_initialize_context", initialize_and_stop):
    cluster.session()
"""


def opened(name, folder):
    return opened_lesson(ROOT / "solutions" / f"{name}.ipynb", folder)


def run_edited(lesson, cell_id, old, new):
    """Edit a cell, run it, and return its output. The edit stays for later runs."""
    cell = lesson.cells[cell_id]
    assert old in cell.source
    cell.source = cell.source.replace(old, new)
    run = lesson.run(cell_id)
    assert run.errors == []
    return run.text


def test_edits_of_the_first_workers_and_of_an_answer_take_effect(tmp_path):
    with opened("12_work_queues", tmp_path) as lesson:
        lesson.run_cleanly("setup", "services", "helpers", "ack-last")
        run_edited(lesson, "ack-last", 'job["a"] + job["b"]', 'job["a"] * job["b"]')
        shown = lesson.run("kill-table").text
        assert "the result is 6" in shown and "the result is 5" not in shown

        assert "total: 15" in lesson.run_cleanly("sitting-2-setup", "x-12-1", "own-12-1")
        run_edited(lesson, "x-12-1", 'job["a"] + job["b"]', 'job["a"] * job["b"]')
        assert "total: 36" in run_edited(lesson, "own-12-1", '"a": 4', '"a": 5')

        lesson.run_cleanly("cleanup", "sitting-4-setup", "gearman-first")
        assert "COMPLETE b'Hello'" in run_edited(lesson, "gearman-first", "upper()", "title()")


def test_edits_of_a_celery_task_and_of_an_answer_take_effect(tmp_path):
    with opened("13_task_frameworks", tmp_path) as lesson:
        lesson.run_cleanly("setup", "services", "tasks", "first", "unregistered")
        edited = "def add(a, b, c=0):\n    return a - b + c\n\n@app.task\ndef multiply(a, b):\n    return a * b"
        run_edited(lesson, "tasks", "def add(a, b):\n    return a + b", edited)
        # Under another ID, as in an editor that sends none, the cell itself has to stop the old worker.
        assert lesson.run("copy", lesson.cells["first"].source).text == "-2"
        assert lesson.run("own", "{tasks.add.delay(4, 6, 3).get(timeout=60) for _ in range(6)}").text == "{1}"
        assert lesson.run("unregistered").text == "24"

        lesson.run_cleanly("x-13-1", "own-13-1")
        # The total is 42 after two tasks. The third must not run after the next run of the cell has emptied the ledger.
        assert lesson.run("own", "for _ in range(3): process.expect('succeeded')").errors == []
        assert "total: 42" in lesson.run_cleanly("own-13-1-ledger")
        run_edited(lesson, "x-13-1", "= read(invoice)", "= 2 * read(invoice)")
        run_edited(lesson, "own-13-1", '"B": 12', '"B": 5')
        until(lambda: "total: 70" in lesson.run_cleanly("own-13-1-ledger"))
        lesson.run_cleanly("cleanup")


@pytest.mark.long
def test_queue_experiments_recover_from_a_broker_error_and_from_later_cells(tmp_path):
    with opened("12_work_queues", tmp_path) as lesson:
        lesson.run_cleanly("setup", "services", "helpers", "script", "script", "sitting-2-setup")
        source = lesson.cells["poison-run"].source
        assert "NOT_FOUND" in str(lesson.run("poison-run", source.replace('exchange=""', 'exchange="typo"')).errors)
        lesson.run_cleanly("poison-run", "dead-letter-helpers", "dead-letter")
        servers = lesson.state().servers
        lesson.run_cleanly("setup", "services", "sitting-2-setup", "two-workers", "drain-run", "drain-run")
        assert lesson.state().servers == servers


@pytest.mark.long
def test_a_stopped_worker_in_the_notebook_does_not_spoil_the_audit(tmp_path):
    with opened("12_work_queues", tmp_path) as lesson:
        lesson.run_cleanly("sitting-2-setup", "x-12-1", "own-12-1")
        for cell_id in ("own-12-1", "real-run"):
            assert lesson.run("own", OWN_WORKER, stop_on="waiting").stopped
            lesson.run_cleanly(cell_id)


@pytest.mark.long
def test_transaction_experiments_recover_from_locks_and_prepared_transactions(tmp_path):
    with opened("15_transactions", tmp_path) as lesson:
        lesson.run_cleanly("setup", "servers", "record-history")
        blocked = 'record_history("READ COMMITTED", [("T1", "append", "x"), ("T2", "append", "x")])'
        assert "lock timeout" in str(lesson.run("own", blocked).errors)
        lesson.run_cleanly("checker")
        assert lesson.run("skew-run", lesson.cells["skew-run"].source.replace('"COMMIT"', '"COMIT"')).errors
        lesson.run_cleanly("skew-run")
        lesson.run_cleanly("coordinator", "crash", "purchase-run", "restart-run", "finish")


@pytest.mark.long
def test_spark_connects_after_a_stop_during_the_first_connection_and_runs_an_edit(tmp_path):
    with opened("13_task_frameworks", tmp_path) as lesson:
        lesson.run_cleanly("sitting-3-setup")
        assert "KeyboardInterrupt" in str(lesson.run("own", STOP_WHILE_CONNECTING).errors)
        assert "328350" in lesson.run_cleanly("spark")
        assert "9900" in run_edited(lesson, "spark", "number * number", "number + number")
