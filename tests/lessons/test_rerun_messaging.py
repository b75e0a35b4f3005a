"""Lessons 04 to 06 give their results after a learner has edited, stopped or repeated cells out of order."""

from __future__ import annotations

import contextlib
import re
from unittest import mock

import nbformat
import pytest

from tests.lessons.kernel import ROOT
from tests.lessons.rerun import opened_lesson


@contextlib.contextmanager
def after_setup(name, folder):
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("LAB_NATS_URL", raising=False)  # The tests pause the server, so it must be the kernel's own.
        patch.delenv("LAB_KAFKA_URL", raising=False)
        patch.setenv("PYTHONPATH", str(ROOT))
        patch.setenv("LAB_PROGRESS_FILE", str(folder / "progress.jsonl"))
        with opened_lesson(ROOT / "solutions" / f"{name}.ipynb", folder) as lesson:
            lesson.run_cleanly("setup")
            yield lesson


@pytest.fixture(scope="module")
def nats(tmp_path_factory):
    with after_setup("04_nats", tmp_path_factory.mktemp("nats")) as lesson:
        yield lesson


@pytest.fixture(scope="module")
def rabbitmq(tmp_path_factory):
    with after_setup("06_rabbitmq", tmp_path_factory.mktemp("rabbitmq")) as lesson:
        lesson.run_cleanly("first")
        yield lesson


@pytest.fixture(scope="module")
def kafka(tmp_path_factory):
    with after_setup("05_kafka", tmp_path_factory.mktemp("kafka")) as lesson:
        yield lesson


def output_until(lesson, process, text):
    """Wait until a spawned process has printed `text`, and return all of its output."""
    assert lesson.run("mine", f"{process}.expect({re.escape(text)!r})").errors == []
    return lesson.run("mine", f"print({process}.output)").text


def run_edited(lesson, cell_id, old, new, **options):
    source = lesson.cells[cell_id].source
    assert old in source
    return lesson.run(cell_id, source.replace(old, new), **options)


on_nats = pytest.mark.xdist_group("rerun-nats")
on_kafka = pytest.mark.xdist_group("rerun-kafka")
on_rabbitmq = pytest.mark.xdist_group("rerun-rabbitmq")


@on_nats
def test_a_setup_cell_that_runs_twice_keeps_its_server(nats):
    nats.run_cleanly("wildcards")
    servers = nats.state().servers
    nats.run_cleanly("setup", "wildcards")
    assert nats.state().servers == servers


@on_nats
def test_an_edit_of_a_nats_program_or_an_answer_takes_effect(nats):
    nats.run_cleanly("wildcards")
    assert "office.light" in run_edited(nats, "wildcards", "office.heat", "office.light").text
    nats.run_cleanly("sitting-3-setup", "x-04-3", "orders-example", "try-04-3")
    output_until(nats, "process", '"total": 42')
    nats.run("mine", "old_pid = process.pid")
    run_edited(nats, "x-04-3", "= await price(order)", "= 2 * await price(order)")
    nats.run_cleanly("try-04-3")
    output_until(nats, "process", '"total": 84')
    assert nats.run("mine", "import psutil\npsutil.pid_exists(old_pid)").text == "False"


@on_nats
def test_an_experiment_runs_again_after_a_stop_during_a_round_trip(nats):
    # While the server is paused, the round trip is certain to be waiting for its PONG.
    waiting = "server.nodes[0].pause(); asyncio.get_running_loop().call_later(0.1, print, 'waiting'); await nc.flush()"
    run_edited(nats, "race-helpers", "await nc.flush()", waiting)
    assert nats.run("race-run", stop_on="waiting").stopped
    assert nats.run("mine", "server.recover()\nprint('resumed')").text == "resumed\n"
    nats.run_cleanly("race-helpers", "race-run")


@on_nats
def test_the_jetstream_experiments_give_their_results_twice_and_in_reverse_order(nats):
    nats.run_cleanly("sitting-3-setup", "stream", "stream-helpers", "again-run", "consumer-info", "durable", "durable")
    nats.run_cleanly("consumer-info", "dedupe", "dedupe", "push", "stream")


@on_nats
def test_the_clean_up_leaves_no_client_reconnecting_and_the_lesson_starts_again(nats):
    nats.run_cleanly("sitting-3-setup", "cleanup")
    waiting = nats.run(
        "mine", "while publisher.is_connected:\n    await asyncio.sleep(0.01)\npublisher.is_reconnecting"
    )
    assert waiting.text == "False"
    nats.run_cleanly("sitting-3-setup", "stream")


@on_nats
@pytest.mark.long
def test_the_slow_order_is_delivered_twice_without_in_progress(nats):
    nats.run_cleanly("sitting-3-setup", "stream", "stream-helpers", "again-run", "consumer-info", "hood")
    assert "order 3, delivery 2" in run_edited(nats, "hood", "await message.in_progress()", "pass").text


@on_nats
def test_a_repaired_worker_replies_to_the_learners_own_request(nats):
    nats.run_cleanly("sitting-2-setup")
    run_edited(nats, "x-04-2", 'request["numbers"]', 'request["number"]')
    nats.run_cleanly("try-04-2")
    output_until(nats, "process", "failed")
    nats.run_cleanly("x-04-2")
    run_edited(nats, "try-04-2", "[1, 2, 3]", "[4, 5]")
    output_until(nats, "process", "('done', 9)")


@on_nats
def test_a_repaired_billing_service_bills_the_learners_own_orders(nats):
    nats.run_cleanly("sitting-3-setup", "orders-example")
    run_edited(nats, "x-04-3", 'order["id"] in account["orders"]', "False")
    nats.run_cleanly("try-04-3")
    output_until(nats, "process", '{"total": 72, "orders": ["a1", "a2", "a1"]}')
    nats.run_cleanly("x-04-3")
    run_edited(nats, "try-04-3", "])])", ']), ("a3", [1])])')
    output_until(nats, "process", '{"total": 43, "orders": ["a1", "a2", "a3"]}')


@on_nats
@pytest.mark.long
def test_the_leader_crash_runs_again_after_a_stop_that_left_a_server_down(nats):
    nats.run_cleanly("going-further-setup", "cluster", "writer")
    assert run_edited(nats, "kill-run", ".kill()", ".kill(); print('killed', flush=True)", stop_on="killed").stopped
    acknowledged, stored = re.search(r"acknowledged: (\d+), stored: (\d+)", nats.run_cleanly("kill-run")).groups()
    assert acknowledged == stored
    assert "several seconds" in nats.run_cleanly("kill-run-saw")
    assert "stopped" not in nats.run("mine", "cluster").text


@on_kafka
@pytest.mark.long
def test_the_first_kafka_consumer_resumes_at_an_edited_greeting(kafka):
    assert "offset 0: Hello, world!" in kafka.run_cleanly("first-lines", "first-consumer")
    run_edited(kafka, "first-lines", "Hello", "Hei")
    assert kafka.run_cleanly("first-consumer") == "offset 1: Hei, world!\nstopped by _PARTITION_EOF\n"


@on_kafka
@pytest.mark.long
def test_an_edited_consumer_takes_over_the_group_and_applies_the_learners_own_jobs(kafka):
    kafka.run_cleanly("sitting-2-setup", "x-05-2", "try-05-2")
    output_until(kafka, "process", "job B")
    run_edited(kafka, "x-05-2", "message.value()", "message.value().upper()")
    run_edited(kafka, "try-05-2", "job B", "job C")
    assert "JOB A" in output_until(kafka, "process", "JOB C")


@on_rabbitmq
@pytest.mark.long
def test_an_edit_of_the_first_rabbitmq_programs_takes_effect(rabbitmq):
    shown = run_edited(rabbitmq, "first", "rain at", "snow at").text
    assert "radio received b'snow at noon'" in shown and "rain at" not in shown
    rabbitmq.run_cleanly("consume")
    shown = run_edited(rabbitmq, "consume", "Processed", "Sent").text
    assert shown.count("Sent job") == 3 and "Processed" not in shown


@on_rabbitmq
@pytest.mark.long
def test_the_consumer_cell_works_after_an_endless_consumer_was_stopped(rabbitmq):
    assert run_edited(rabbitmq, "consume", "channel.stop_consuming()", "pass", stop_on="job 3").stopped
    rabbitmq.run_cleanly("consume")


@on_rabbitmq
@pytest.mark.long
def test_the_cells_work_after_an_edit_has_closed_a_channel_or_changed_a_declaration(rabbitmq):
    refused = run_edited(rabbitmq, "first", 'queue, exchange="weather"', 'queue, exchange="missing"')
    assert "ChannelClosedByBroker" in refused.errors[0]
    assert "PRECONDITION_FAILED" in run_edited(rabbitmq, "first", '"fanout"', '"direct"').errors[0]
    assert "'star': b'a book'" in run_edited(rabbitmq, "star-run", '"order.*"', '"#"').text
    rabbitmq.run_cleanly("first", "star-run", "star-run-saw")


@on_rabbitmq
@pytest.mark.long
def test_a_cell_that_finds_the_broker_still_booting_gets_advice_and_the_crash_runs_again(rabbitmq):
    rabbitmq.run_cleanly("sitting-2-setup")
    # The stop arrives just after the launch, and pausing the new process keeps it from finishing its boot.
    interrupted_restart = """
from unittest import mock
with mock.patch.object(broker, "_rejoin", side_effect=InterruptedError):
    try:
        broker.nodes[0].restart()
    except InterruptedError:
        os.kill(broker.nodes[0].pid, signal.SIGSTOP)
"""
    assert rabbitmq.run("mine", f"import os, signal\n{interrupted_restart}").errors == []
    error, *advice = rabbitmq.run("shop").errors
    assert "AMQPConnectionError" in error and "may still be starting" in " ".join(advice)
    rabbitmq.run("mine", "os.kill(broker.nodes[0].pid, signal.SIGCONT)")
    rabbitmq.run_cleanly("many-run", "many-run-saw", "shop")


def test_reading_a_partition_that_gets_no_leader_says_so():
    cells = nbformat.read(ROOT / "solutions/05_kafka.ipynb", 4).cells
    names = {name: mock.MagicMock() for name in ("Consumer", "TopicPartition", "time")}
    names |= {"cluster": mock.Mock(options={}), "KafkaException": ConnectionError}
    names["Consumer"]().__enter__().get_watermark_offsets.side_effect = ConnectionError
    exec(next(cell.source for cell in cells if cell.id == "everything"), names)
    with pytest.raises(TimeoutError, match="No leader of orders"):
        names["read_partition"]("orders")
