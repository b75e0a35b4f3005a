"""Test workloads without processes: the steps that they generate, how they interpret replies, and their checks."""

from __future__ import annotations

import asyncio
import doctest
import importlib
import pkgutil
from collections import Counter
from itertools import pairwise

import pytest

from labsupport import workloads
from labsupport.node.faults import Crash, Partition, Pause
from labsupport.node.history import Ending, History, Operation
from labsupport.node.messages import RequestFailed
from labsupport.workloads import WORKLOADS, Attempt, Seat, Setting, Step
from labsupport.workloads.basic import WRITES_PER_KEY
from labsupport.workloads.replies import INTEGER, MESSAGES, OFFSETS
from labsupport.workloads.results import Record, as_text
from labsupport.workloads.run import plan
from labsupport.workloads.topologies import TOPOLOGIES
from labsupport.workloads.workload import MALFORMED, Workload

NODES = ("n1", "n2", "n3", "n4", "n5")
MODULES = [module.name for module in pkgutil.iter_modules(workloads.__path__)]


@pytest.mark.parametrize("name", MODULES)
def test_the_doctests_of_a_module_pass(name):
    assert doctest.testmod(importlib.import_module(f"labsupport.workloads.{name}")).failed == 0


def steps(name: str, count: int = 400, **setting) -> list[Step]:
    workload = WORKLOADS[name](Setting(nodes=NODES, **setting))
    seats = [Seat(NODES[number % 5]) for number in range(workload.setting.concurrency)]
    return [workload.step(seats[number % len(seats)]) for number in range(count)]


@pytest.mark.parametrize("name", WORKLOADS)
def test_the_seed_determines_the_generated_steps(name):
    assert steps(name, seed=3) == steps(name, seed=3)
    assert name == "unique-ids" or steps(name, seed=3) != steps(name, seed=4)


# ------------------------------------------------------------------------------------------------ generated steps


@pytest.mark.parametrize(("name", "kind"), [("broadcast", "broadcast"), ("g-set", "add")])
def test_every_element_is_added_once_and_half_of_the_steps_read(name, kind):
    generated = steps(name)
    added = [step.value for step in generated if step.kind == kind]
    assert added == list(range(len(added))) and 140 < len(added) < 260
    assert {step.kind for step in generated} == {kind, "read"}


@pytest.mark.parametrize(("name", "lowest"), [("pn-counter", -5), ("g-counter", 0)])
def test_counter_deltas_cover_the_range_of_the_workload(name, lowest):
    values = {step.value for step in steps(name) if step.kind == "add"}
    assert values == set(range(lowest, 5))


def test_lin_kv_replaces_a_key_after_a_fixed_number_of_writes():
    generated = steps("lin-kv", 2000, concurrency=10)
    assert {step.kind for step in generated} == {"read", "write", "cas"}
    writes = Counter(step.key for step in generated if step.kind != "read")
    assert len(writes) >= 10 and max(writes.values()) == WRITES_PER_KEY


@pytest.mark.parametrize(("name", "writes"), [("txn-list-append", "append"), ("txn-rw-register", "w")])
def test_transactions_write_unique_values_and_respect_the_configured_limits(name, writes):
    operations = [tuple(op) for step in steps(name, max_writes_per_key=4, max_txn_length=3) for op in step.value]
    written = [op for op in operations if op[0] == writes]
    assert len(set(written)) == len(written) > 100
    assert max(Counter(key for _, key, _ in written).values()) == 4
    assert {len(step.value) for step in steps(name, max_txn_length=3)} == {1, 2, 3}


# ------------------------------------------------------------------------------------------------ replies


def attempt(name: str | Workload, step: Step, *replies, seat: Seat | None = None) -> tuple[Attempt, list[dict]]:
    """Perform a step whose requests get `replies` in turn, and return the outcome and the requests that were sent."""
    requests = []
    remaining = iter(replies)

    async def ask(request: dict) -> dict:
        requests.append(request)
        reply = next(remaining)
        if isinstance(reply, Exception):
            raise reply
        return reply

    workload = WORKLOADS[name](Setting(nodes=NODES)) if isinstance(name, str) else name
    return asyncio.run(workload.attempt(step, seat or Seat("n1"), ask)), requests


@pytest.mark.parametrize(
    ("name", "step", "error", "ending"),
    [
        ("lin-kv", Step("read", 1), TimeoutError(), Ending.FAILED),
        ("lin-kv", Step("write", 1, 2), TimeoutError(), Ending.UNKNOWN),
        ("lin-kv", Step("write", 1, 2), RequestFailed(11), Ending.FAILED),
        ("lin-kv", Step("cas", 1, [2, 3]), RequestFailed(22), Ending.FAILED),
        ("lin-kv", Step("write", 1, 2), RequestFailed(13), Ending.UNKNOWN),
        ("lin-kv", Step("read", 1), RequestFailed(1000), Ending.FAILED),
        ("txn-list-append", Step("txn", value=[["r", 1, None]]), TimeoutError(), Ending.UNKNOWN),
        ("txn-list-append", Step("txn", value=[["r", 1, None]]), RequestFailed(30), Ending.FAILED),
        ("echo", Step("echo", value="a"), TimeoutError(), Ending.UNKNOWN),
        ("broadcast", Step("broadcast", value=1), RequestFailed(0), Ending.UNKNOWN),
        ("g-set", Step("add", value=1), RequestFailed(11), Ending.UNKNOWN),
        ("g-set", Step("read"), TimeoutError(), Ending.UNKNOWN),
        ("kafka", Step("assign", value=["1"]), TimeoutError(), Ending.FAILED),
        ("kafka", Step("send", "1", 1), TimeoutError(), Ending.UNKNOWN),
    ],
)
def test_an_error_counts_as_failed_only_if_the_step_certainly_had_no_effect(name, step, error, ending):
    outcome, _ = attempt(name, step, error)
    assert outcome.ending is ending and outcome.error


@pytest.mark.parametrize(
    ("name", "step", "reply", "why"),
    [
        ("echo", Step("echo", value=1), {"type": "echo_ok"}, 'it lacks the field "echo"'),
        ("echo", Step("echo", value=1), {"type": "echo", "echo": 1}, 'its type is "echo"'),
        ("broadcast", Step("read"), {"type": "read_ok", "messages": {"a": 1}}, 'messages is {"a": 1}'),
        ("broadcast", Step("broadcast", value=1), {"type": "broadcast_ok", "message": 1}, "is unknown"),
        ("pn-counter", Step("read"), {"type": "read_ok", "value": 1.5}, "value is 1.5"),
        ("pn-counter", Step("read"), {"type": "read_ok", "value": True}, "value is true"),
        ("kafka", Step("send", "1", 1), {"type": "send_ok", "offset": "0"}, 'offset is "0"'),
        ("lin-kv", Step("write", 1, 2), {"type": "write_ok", "msg_id": "x"}, 'msg_id is "x"'),
        ("txn-list-append", Step("txn", value=[["r", 1, None]]), {"type": "txn_ok", "txn": []}, "responded with None"),
        (
            "txn-list-append",
            Step("txn", value=[["r", 1, None]]),
            {"type": "txn_ok", "txn": [["r", 1, 5]]},
            "responded with ['r', 1, 5]",
        ),
    ],
)
def test_a_reply_that_does_not_match_the_protocol_is_malformed(name, step, reply, why):
    outcome, _ = attempt(name, step, {**reply, "in_reply_to": 1})
    assert outcome.error == MALFORMED and why in outcome.why and outcome.ending is not Ending.OK


def test_a_reply_may_carry_the_reserved_keys():
    outcome, _ = attempt("lin-kv", Step("write", 1, 2), {"type": "write_ok", "in_reply_to": 3, "msg_id": 4})
    assert outcome.ending is Ending.OK


def test_a_register_read_of_0_is_treated_as_null():
    step = Step("txn", value=[["r", 1, None], ["r", 2, None], ["w", 1, 7]])
    reply = {"type": "txn_ok", "txn": [["r", 1, 0], ["r", 2, False], ["w", 1, 7]]}
    outcome, _ = attempt("txn-rw-register", step, reply)
    assert outcome.result == [["r", 1, None], ["r", 2, False], ["w", 1, 7]]


@pytest.mark.parametrize(
    ("name", "step", "reply", "result"),
    [
        ("broadcast", Step("read"), {"type": "read_ok", "messages": None}, []),
        ("g-set", Step("read"), {"type": "read_ok", "value": None}, []),
        ("kafka", Step("poll"), {"type": "poll_ok", "msgs": {"a": None}}, {"a": []}),
    ],
)
def test_null_is_treated_as_an_empty_list(name, step, reply, result):
    outcome, _ = attempt(name, step, reply)
    assert outcome.ending is Ending.OK and outcome.result == result


def test_field_types_accept_only_matching_values():
    assert OFFSETS.holds({"a": 1}) and not OFFSETS.holds({"a": None}) and not OFFSETS.holds([])
    assert MESSAGES.holds({"a": [[1, None]]}) and not MESSAGES.holds({"a": [1]}) and MESSAGES.holds({"a": None})
    assert not INTEGER.holds(False)


# ------------------------------------------------------------------------------------------------ kafka clients


def test_a_kafka_client_starts_at_the_committed_offset_and_commits_what_it_polls():
    seat = Seat("n1")
    committed = {"type": "list_committed_offsets_ok", "offsets": {"a": 7}}
    _, requests = attempt("kafka", Step("assign", value=["a", "b"]), committed, seat=seat)
    assert requests == [{"type": "list_committed_offsets", "keys": ["a", "b"]}]
    poll_reply = {"type": "poll_ok", "msgs": {"a": [[7, "x"], [9, "y"]], "b": []}}
    outcome, requests = attempt("kafka", Step("poll"), poll_reply, {"type": "commit_offsets_ok"}, seat=seat)
    assert requests == [{"type": "poll", "offsets": {"a": 7, "b": 0}}, {"type": "commit_offsets", "offsets": {"a": 9}}]
    assert outcome.ending is Ending.OK and outcome.result == {"a": [[7, "x"], [9, "y"]], "b": []}
    assert attempt("kafka", Step("poll"), TimeoutError(), seat=seat)[1][0]["offsets"] == {"a": 10, "b": 0}


def test_a_kafka_client_repeats_its_poll_if_the_commit_fails():
    seat = Seat("n1")
    attempt("kafka", Step("assign", "beginning", ["a"]), seat=seat)
    poll_reply = {"type": "poll_ok", "msgs": {"a": [[0, "x"]]}}
    outcome, _ = attempt("kafka", Step("poll"), poll_reply, RequestFailed(11), seat=seat)
    assert outcome.ending is Ending.FAILED
    assert attempt("kafka", Step("poll"), TimeoutError(), seat=seat)[1] == [{"type": "poll", "offsets": {"a": 0}}]


def test_a_kafka_client_polls_only_with_assigned_keys_and_forgets_them_in_a_crash():
    workload = WORKLOADS["kafka"](Setting())
    seat = Seat("n1")
    kinds = [workload.step(seat).kind for _ in range(2000)]
    assert {"assign", "send"} == set(kinds)
    seat.memory["next"] = {"a": 0}
    assert "poll" in [workload.step(seat).kind for _ in range(10)]
    for _ in range(5000):
        workload.step(seat)
    assert not seat.memory  # A simulated crash has cleared the client's state.


def test_the_final_kafka_polls_continue_up_to_the_highest_known_offset():
    workload = WORKLOADS["kafka"](Setting())
    seat = Seat("n1")
    for offset in range(2):
        workload.heard(Step("send", "a", offset), Attempt(Ending.OK, offset))
    kinds = []
    offsets = iter(range(2))
    for step in workload.final_steps(seat):
        kinds.append(step.kind)
        polled = {"type": "poll_ok", "msgs": {"a": [[next(offsets), "x"]]}} if step.kind == "poll" else {}
        attempt(workload, step, polled, {"type": "commit_offsets_ok"}, seat=seat)
    assert kinds == ["assign", "poll", "poll"]


# ------------------------------------------------------------------------------------------------ checks


def test_only_the_final_reads_of_a_counter_are_checked():
    history = History(
        [
            Operation("a", "add", value=2, called=0, returned=1),
            Operation("b", "read", result=0, called=2, returned=3),
            Operation("b", "read", result=2, called=10, returned=11),
            Operation("a", "read", result=2, called=10, returned=11),
            Operation("c", "read", result=0, called=4, returned=5),
        ]
    )
    assert WORKLOADS["g-counter"](Setting()).check(history, 10)
    assert not WORKLOADS["g-counter"](Setting()).check(history, None)


def test_the_check_fails_if_any_of_several_consistency_models_is_violated():
    history = History(
        [
            Operation("a", "txn", value=[["append", 1, 1]], result=[["append", 1, 1]], called=0, returned=1),
            Operation("b", "txn", value=[["r", 1, None]], result=[["r", 1, None]], called=2, returned=3),
            Operation("b", "txn", value=[["r", 1, None]], result=[["r", 1, [1]]], called=4, returned=5),
        ]
    )
    weak = Setting(consistency_models=("read-committed", "serializable"))
    assert WORKLOADS["txn-list-append"](weak).check(history)
    strict = Setting(consistency_models=("serializable", "strict-serializable"))
    assert WORKLOADS["txn-list-append"](strict).check(history).names == ("G-single-realtime",)


# ------------------------------------------------------------------------------------------------ topologies, faults


@pytest.mark.parametrize("name", TOPOLOGIES)
@pytest.mark.parametrize("count", [1, 2, 5, 25])
def test_every_topology_is_symmetric_and_connected(name, count):
    nodes = [f"n{number}" for number in range(count)]
    neighbors = TOPOLOGIES[name](nodes)
    assert list(neighbors) == nodes
    assert all(node in neighbors[other] for node in nodes for other in neighbors[node])
    reached = set()
    frontier = {nodes[0]}
    while frontier:
        reached |= frontier
        frontier = {other for node in frontier for other in neighbors[node]} - reached
    assert reached == set(nodes)


def test_grid_and_tree4_nodes_have_the_expected_neighbors():
    nodes = [f"n{number}" for number in range(25)]
    assert Counter(map(len, TOPOLOGIES["grid"](nodes).values())) == {2: 4, 3: 12, 4: 9}
    assert TOPOLOGIES["tree4"](nodes)["n1"] == ["n0", "n5", "n6", "n7", "n8"]


@pytest.mark.parametrize("seed", range(20))
@pytest.mark.parametrize("count", [2, 3, 4, 5, 25])
def test_the_fault_schedule_is_sorted_repeats_each_kind_and_has_no_overlapping_partitions(seed, count):
    nodes = [f"n{number}" for number in range(count)]
    faults = plan(["partition", "kill", "pause"], nodes, 2, 60, seed)
    assert [fault.at_s for fault in faults] == sorted(fault.at_s for fault in faults) and faults[-1].at_s < 60
    partitions = [fault for fault in faults if isinstance(fault, Partition)]
    assert len(partitions) >= 4 and all(
        earlier.at_s + earlier.for_s <= later.at_s for earlier, later in pairwise(partitions)
    )
    assert all(fault.cuts(nodes) for fault in partitions)
    for kind in (Crash, Pause):
        targets_per_fault = Counter(fault.at_s for fault in faults if isinstance(fault, kind))
        assert len(targets_per_fault) >= 4 and max(targets_per_fault.values()) <= count


def test_a_run_without_operations_is_unknown_and_reports_no_availability():
    results = Record(WORKLOADS["echo"](Setting())).results
    assert results["valid"] == "unknown" and "availability" not in as_text(results)
