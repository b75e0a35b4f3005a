"""Lessons 04 and 06 give their results after a learner has edited, stopped or repeated cells out of order."""

from __future__ import annotations

import contextlib
import re

import pytest

from tests.lessons.kernel import ROOT
from tests.lessons.rerun import opened_lesson


@contextlib.contextmanager
def after_setup(name, folder):
    with pytest.MonkeyPatch.context() as patch:
        patch.delenv("LAB_NATS_URL", raising=False)  # The tests pause the server, so it must be the kernel's own.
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


def run_edited(lesson, cell_id, old, new, **options):
    source = lesson.cells[cell_id].source
    assert old in source
    return lesson.run(cell_id, source.replace(old, new), **options)


on_nats = pytest.mark.xdist_group("rerun-nats")
on_rabbitmq = pytest.mark.xdist_group("rerun-rabbitmq")


@on_nats
def test_a_setup_cell_that_runs_twice_keeps_its_server_and_connections(nats):
    nats.run_cleanly("first-lines")
    servers = nats.state().servers
    nats.run_cleanly("setup", "fan-out-run")
    assert nats.state().servers == servers


@on_nats
def test_a_stop_during_a_round_trip_leaves_the_shared_connection_usable(nats):
    nats.run_cleanly("fan-out-run")
    # While the server is paused, the round trip is certain to be waiting for its PONG.
    waiting = "server.nodes[0].pause()\nasyncio.get_running_loop().call_later(0.1, print, 'waiting')\n"
    assert nats.run("mine", waiting + "await round_trip(publisher)", stop_on="waiting").stopped
    assert nats.run("mine", "server.recover()\nprint('resumed')").text == "resumed\n"
    nats.run_cleanly("fan-out-run")


@on_nats
def test_the_jetstream_experiments_give_their_results_twice_and_in_reverse_order(nats):
    nats.run_cleanly("sitting-2-setup", "stream", "dedupe", "again-run", "consumer-info", "durable", "durable")
    nats.run_cleanly("consumer-info", "dedupe", "dedupe", "push", "stream")


@on_nats
def test_the_second_sitting_starts_again_after_the_clean_up(nats):
    nats.run_cleanly("cleanup", "sitting-2-setup", "stream")


@on_nats
@pytest.mark.long
def test_the_slow_order_is_delivered_twice_without_in_progress(nats):
    nats.run_cleanly("sitting-2-setup", "stream", "dedupe", "again-run", "consumer-info", "hood")
    assert "order 3, delivery 2" in run_edited(nats, "hood", "await message.in_progress()", "pass").text


@on_nats
def test_the_billing_service_runs_by_hand_on_the_lessons_example(nats):
    nats.run_cleanly("sitting-2-setup", "stream", "x-04-3")
    by_hand = """
service = asyncio.create_task(billing(publisher, price_of, ack_wait_s=5))
while not any(info.ack_floor.stream_seq == 3 for info in await js.consumers_info("ORDERS")):
    await asyncio.sleep(0.05)
service.cancel()
print((await account_bucket.get("ann")).value.decode())
"""
    for _ in range(2):
        nats.run_cleanly("orders-example")
        assert nats.run("mine", by_hand).text == '{"total": 42, "orders": ["a1", "a2"]}\n'


@on_nats
@pytest.mark.long
def test_the_leader_crash_runs_again_after_a_stop_that_left_a_server_down(nats):
    nats.run_cleanly("sitting-2-setup", "cluster", "writer")
    assert run_edited(nats, "kill-run", ".kill()", ".kill(); print('killed', flush=True)", stop_on="killed").stopped
    acknowledged, stored = re.search(r"acknowledged: (\d+), stored: (\d+)", nats.run_cleanly("kill-run")).groups()
    assert acknowledged == stored
    assert "several seconds" in nats.run_cleanly("kill-run-saw")
    assert "stopped" not in nats.run("mine", "cluster").text


@on_rabbitmq
@pytest.mark.long
def test_the_consumer_cell_works_after_an_endless_consumer_was_stopped(rabbitmq):
    assert run_edited(rabbitmq, "consume", "channel.stop_consuming()", "pass", stop_on="job 3").stopped
    rabbitmq.run_cleanly("consume")


@on_rabbitmq
@pytest.mark.long
def test_the_cells_work_after_an_edit_has_closed_a_channel_or_changed_a_declaration(rabbitmq):
    refused = run_edited(rabbitmq, "first", 'subscriber, exchange="weather"', 'subscriber, exchange="missing"')
    assert "ChannelClosedByBroker" in refused.errors[0]
    assert "[None, None]" in run_edited(rabbitmq, "first", '"fanout"', '"direct"').text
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
    assert "may still be starting" in rabbitmq.run("shop").errors[0]
    rabbitmq.run("mine", "os.kill(broker.nodes[0].pid, signal.SIGCONT)")
    rabbitmq.run_cleanly("many-run", "many-run-saw", "shop")
