"""Run every workload against correct and faulty programs, as real processes, and check the verdicts.

Each workload must accept a correct program and reject a faulty one. The programs are in nodes/, and their only
command-line argument selects a flaw.
"""

from __future__ import annotations

import pathlib
import re
import sys

import pytest

from labsupport.workloads import Setting
from labsupport.workloads.kafka import KafkaWorkload
from labsupport.workloads.run import conduct
from labsupport.workloads.workload import Workload

NODES = pathlib.Path(__file__).parent / "nodes"

CORRECT = [
    ("echo", "echo", 2),
    ("unique-ids", "ids", 3),
    ("broadcast", "broadcast", 3),
    ("g-set", "sets", 3),
    ("g-counter", "counters", 3),
    ("pn-counter", "counters", 3),
    ("kafka", "logs", 1),
    ("lin-kv", "store", 2),
    ("txn-list-append", "transactions", 2),
    ("txn-rw-register", "transactions", 2),
]

# Each row has the workload, the program, its flaw, the number of nodes, and anomalies of which one must be found.
FAULTY = [
    ("echo", "echo", "changes", 2, {"wrong echo"}),
    ("unique-ids", "ids", "counter", 3, {"duplicate id"}),
    ("broadcast", "broadcast", "alone", 3, {"missing"}),
    ("g-set", "sets", "alone", 3, {"missing"}),
    ("g-counter", "counters", "alone", 3, {"wrong total"}),
    ("pn-counter", "counters", "sums", 3, {"wrong total"}),
    ("kafka", "logs", "reuses", 1, {"inconsistent offsets"}),
    ("kafka", "logs", "loses", 1, {"lost write"}),
    ("kafka", "logs", "skips", 1, {"poll skip"}),
    ("kafka", "logs", "forgets", 1, {"unseen"}),
    ("lin-kv", "store", "alone", 2, {"stale read", "no order", "new then old", "never written"}),
    ("txn-list-append", "transactions", "alone", 2, {"incompatible order"}),
    ("txn-list-append", "transactions", "aborts", 2, {"G1a"}),
    ("txn-rw-register", "transactions", "aborts", 2, {"G1a"}),
]


@pytest.fixture(autouse=True)
def short_timeouts(monkeypatch):
    """Shorten the clients' timeouts, so that a short run also has operations after a fault."""
    monkeypatch.setattr(Workload, "timeout_s", 1.0)
    monkeypatch.setattr(KafkaWorkload, "final_limit_s", 1.5)


def run(workload: str, program: str, flaw: str = "", nodes: int = 3, seed: int = 5, **options):
    command = [sys.executable, str(NODES / f"{program}.py"), *([flaw] if flaw else [])]
    names = tuple(f"n{number}" for number in range(1, nodes + 1))
    setting = Setting(nodes=names, concurrency=2 * nodes, seed=seed)
    options = {"rate": 100, "time_limit_s": 1.6, "recovery_s": 0.6, **options}
    return conduct(command, workload, setting, **options)


@pytest.mark.parametrize(("workload", "program", "nodes"), CORRECT, ids=[row[0] for row in CORRECT])
def test_a_correct_program_is_valid(workload, program, nodes):
    # The rate is high because the verdict is unknown unless at least one compare-and-set succeeds.
    results = run(workload, program, nodes=nodes, rate=200).results
    assert results["valid"] is True, results
    assert results["stats"]["ok"] >= 20 and results["nodes"]["problems"] == []


@pytest.mark.parametrize(
    ("workload", "program", "flaw", "nodes", "names"), FAULTY, ids=[f"{row[0]}-{row[2]}" for row in FAULTY]
)
def test_a_faulty_program_is_invalid_with_the_expected_anomaly(workload, program, flaw, nodes, names):
    results = run(workload, program, flaw, nodes).results
    assert results["valid"] is False
    assert set(results["workload"]["counts"]) & names, results["workload"]["summary"]
    assert results["workload"]["anomalies"][0]["summary"] and results["nodes"]["broken"] == []


# ------------------------------------------------------------------------------------------------ faults


@pytest.mark.long
def test_a_broadcast_survives_partitions_only_if_it_retransmits():
    faults = {"nemesis": ["partition"], "nemesis_interval_s": 0.4, "time_limit_s": 3.0}
    good = run("broadcast", "broadcast", nodes=5, **faults)
    assert good.results["valid"] is True, good.results
    assert len(good.results["nemesis"]) >= 2 and good.results["nemesis"][0].startswith("Partition(")
    bad = run("broadcast", "broadcast", "once", nodes=5, **faults)
    assert bad.results["valid"] is False and "missing" in bad.results["workload"]["counts"]
    assert re.search(
        r"the final read by c\d+/n\d is missing the element of broadcast",
        bad.results["workload"]["anomalies"][0]["summary"],
    )


def test_a_killed_node_restarts_without_its_in_memory_state():
    faults = {"nemesis": ["kill"], "nemesis_interval_s": 0.7, "time_limit_s": 2.4}
    record = run("broadcast", "broadcast", "alone", nodes=1, seed=18, **faults)
    assert record.results["valid"] is False and set(record.results["workload"]["counts"]) <= {"lost", "missing"}
    assert record.results["nemesis"] and record.results["nodes"]["broken"] == []


def test_a_broadcast_that_retransmits_survives_pauses():
    record = run("broadcast", "broadcast", nodes=3, nemesis=["pause"], nemesis_interval_s=0.3, time_limit_s=2.0)
    assert record.results["valid"] is True and record.results["nemesis"][0].startswith("Pause(")


def test_a_program_that_does_not_handle_the_topology_makes_a_broadcast_run_invalid():
    results = run("broadcast", "echo", nodes=1).results
    assert results["valid"] is False and results["nodes"]["broken"]


# ------------------------------------------------------------------------------------------------ misbehaving nodes


def test_a_reply_with_an_unknown_field_makes_the_run_invalid():
    results = run("echo", "echo", "extra", nodes=1).results
    assert results["replies"]["valid"] is False and results["valid"] is False
    assert 'the field "node" is unknown' in results["replies"]["malformed"][0]


def test_error_replies_count_against_the_required_availability():
    results = run("unique-ids", "ids", nodes=1, availability=1.0).results
    assert results["availability"] == {"valid": True, "ok_fraction": 1.0, "wanted": 1.0}
    results = run("echo", "echo", "refuses", nodes=1, availability=1.0).results
    assert results["availability"]["valid"] is False and 0.5 < results["availability"]["ok_fraction"] < 0.9
    assert results["errors"][0]["error"] == "temporarily-unavailable (code 11)"
    assert results["errors"][0]["example"] == "too busy"


def test_a_stray_output_line_is_reported_but_the_run_stays_valid():
    results = run("echo", "echo", "strays", nodes=1).results
    assert results["valid"] is True and "about to answer" in results["nodes"]["problems"][0]


def test_a_node_crash_ends_the_run_and_reports_its_exit_status_and_stderr():
    record = run("echo", "echo", "dies", nodes=1, time_limit_s=60.0)
    assert record.results["valid"] is False
    assert "exit status 3" in record.results["nodes"]["broken"][0]
    assert "these are my last words" in record.results["nodes"]["broken"][0]
    assert "these are my last words" in record.logs["n1"]


def test_a_node_that_fails_to_start_makes_the_run_invalid_without_raising():
    results = run("echo", "no_such_program", nodes=1).results
    assert results["valid"] is False and "before it responded to init" in results["nodes"]["broken"][0]


# ------------------------------------------------------------------------------------------------ counts


def test_messages_are_counted_as_maelstrom_counts_them():
    results = run("lin-kv", "store", nodes=2).results
    count = results["stats"]["count"]
    # Each operation costs a request and a reply between client and node, and again between node and service.
    assert results["net"]["servers"]["sent"] == results["net"]["clients"]["sent"] == 2 * count
    assert results["net"]["all"]["per_operation"] == 4.0
