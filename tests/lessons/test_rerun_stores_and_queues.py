"""Lessons 12, 13 and 15 give their results after a learner has edited, stopped or repeated cells out of order."""

from __future__ import annotations

import pytest

from tests.lessons.kernel import ROOT, scratch  # noqa: F401
from tests.lessons.rerun import opened_lesson

pytestmark = pytest.mark.usefixtures("scratch")

# The learner calls a worker in the notebook. Like the reference solution, it stays subscribed after the stop button.
OWN_WORKER = """
own_connection = connect()
own_channel = own_connection.channel()
for _ in own_channel.consume("orders", inactivity_timeout=0.1):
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


@pytest.mark.long
def test_queue_experiments_recover_from_a_broker_error_and_from_later_cells(tmp_path):
    with opened("12_work_queues", tmp_path) as lesson:
        lesson.run_cleanly("setup", "services", "send", "worker-file", "start-worker", "two-steps", "script", "script")
        source = lesson.cells["confirm"].source
        assert "NOT_FOUND" in str(lesson.run("confirm", source.replace('exchange=""', 'exchange="typo"')).errors)
        lesson.run_cleanly("confirm", "share-run")
        servers = lesson.state().servers
        lesson.run_cleanly("setup", "services", "drain-run", "drain-run")
        assert lesson.state().servers == servers


@pytest.mark.long
def test_a_stopped_worker_in_the_notebook_does_not_spoil_the_audit(tmp_path):
    with opened("12_work_queues", tmp_path) as lesson:
        lesson.run_cleanly("sitting-2-setup", "x-12-1", "real-start")
        for cell_id in ("real-start", "real-run"):
            assert lesson.run("own", OWN_WORKER, stop_on="waiting").stopped
            lesson.run_cleanly(cell_id)
        lesson.run_cleanly("real-sum")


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
def test_spark_connects_after_a_stop_during_the_first_connection(tmp_path):
    with opened("13_task_frameworks", tmp_path) as lesson:
        lesson.run_cleanly("sitting-3-setup")
        assert "KeyboardInterrupt" in str(lesson.run("own", STOP_WHILE_CONNECTING).errors)
        assert "328350" in lesson.run_cleanly("spark")
