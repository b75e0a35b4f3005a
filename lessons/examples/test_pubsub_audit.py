"""Crash and partition NATS while events are published."""

import contextlib
import sqlite3

from labsupport import Nats

PROGRAM = "pubsub_audit.py"


def test_every_subscriber_stores_each_event_despite_a_partition_and_a_crash(fault_lab, run, tmp_path):
    server = fault_lab.start(Nats())
    network = fault_lab.proxy(server.url)

    def publish(event_id):
        return run(PROGRAM, "publish", event_id, "Ann logged in", LAB_NATS_URL=server.url)

    archive = run(PROGRAM, "subscribe", "archive", LAB_NATS_URL=network.url)
    publish("first").expect("published")
    archive.expect("stored first")

    network.blackhole()
    publish("second").expect("published")
    archive.expect("retrying")
    network.heal()
    archive.expect("stored second")

    server.nodes[0].kill()
    publisher = publish("third")
    publisher.expect("retrying")
    server.nodes[0].restart()
    publisher.expect("published")
    archive.expect("stored third")

    latecomer = run(PROGRAM, "subscribe", "latecomer", LAB_NATS_URL=server.url)
    latecomer.expect(r"(?s)(stored .*){3}")
    assert archive.terminate() == 0
    server.nodes[0].kill()
    assert latecomer.terminate() == 0  # SIGTERM also works during an outage.

    for name in ("archive", "latecomer"):
        with contextlib.closing(sqlite3.connect(tmp_path / f"{name}.sqlite")) as database:
            assert sorted(database.execute("SELECT id FROM events")) == [("first",), ("second",), ("third",)]
