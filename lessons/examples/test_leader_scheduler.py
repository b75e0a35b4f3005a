"""Partition the leading scheduler, and crash ZooKeeper."""

import contextlib
import sqlite3

from labsupport import ZooKeeper

PROGRAM = "leader_scheduler.py"
TICK = r"tick with token (\d+)\n"


def test_leadership_moves_on_and_an_outdated_token_is_rejected(fault_lab, run, tmp_path):
    server = fault_lab.start(ZooKeeper())
    network = fault_lab.proxy(server.url)
    ann = run(PROGRAM, "ann", LAB_ZOOKEEPER_URL=network.url)
    ann_token = int(ann.expect(TICK)[1])

    # There is no successor yet, so only the state listener can make Ann stop.
    network.blackhole()
    ann.expect("stepping down")
    bob = run(PROGRAM, "bob", LAB_ZOOKEEPER_URL=server.url)
    assert int(bob.expect(TICK)[1]) > ann_token

    server.nodes[0].kill()
    bob.expect("stepping down")
    server.nodes[0].restart()
    bob.expect(TICK)

    network.heal()
    assert bob.terminate() == 0
    ann.expect(TICK)

    # A leader that resumes after a long pause finds that a successor has written.
    with contextlib.closing(sqlite3.connect(tmp_path / "schedule.sqlite", timeout=120)) as database:
        with database:
            database.execute("INSERT INTO ticks VALUES ('carol', 1000000)")
        ann.expect("has seen a higher token")
        server.nodes[0].kill()
        assert ann.terminate() == 0  # SIGTERM also works during an outage.
        tokens = database.execute("SELECT token FROM ticks ORDER BY rowid").fetchall()
    assert tokens == sorted(tokens)
