"""Test the linearizability checker on known anomalies, and compare it with a brute-force search."""

from __future__ import annotations

import random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from labsupport.checkers.linearizability import linearizable
from labsupport.errors import LearnerError
from labsupport.node.history import Ending, History, Operation
from labsupport.node.verdict import Outcome

seeds = st.integers(min_value=0, max_value=2**32)


# ------------------------------------------------------------------------------------------- anomalies by name


@pytest.mark.parametrize(
    ("name", "rows"),
    [
        ("never written", [("a", "write", 1, None, 0, 1), ("b", "read", None, 9, 2, 3)]),
        ("read before written", [("b", "read", None, 1, 0, 1), ("a", "write", 1, None, 2, 3)]),
        (
            "stale read",
            [("a", "write", 1, None, 0, 1), ("a", "write", 2, None, 2, 3), ("b", "read", None, 1, 4, 5)],
        ),
        (
            "stale read",  # The later read of the new value does not make this "new then old".
            [
                ("a", "write", 1, None, 0, 1),
                ("a", "write", 2, None, 2, 3),
                ("b", "read", None, 1, 4, 5),
                ("c", "read", None, 2, 6, 7),
            ],
        ),
        ("lost write", [("a", "write", 1, None, 0, 1), ("b", "read", None, None, 2, 3)]),
        (
            "new then old",
            [
                ("a", "write", 1, None, 0, 1),
                ("a", "write", 2, None, 2, 20),
                ("b", "read", None, 2, 3, 4),
                ("c", "read", None, 1, 5, 6),
            ],
        ),
        (
            "new then old",
            [
                ("a", "write", 1, None, 0, 20),
                ("b", "write", 2, None, 0, 20),
                ("c", "read", None, 1, 1, 2),
                ("c", "read", None, 2, 3, 4),
                ("c", "read", None, 1, 5, 6),
            ],
        ),
        (
            "double cas",
            [("a", "write", 1, None, 0, 1), ("a", "cas", (1, 2), True, 2, 3), ("b", "cas", (1, 3), True, 2, 3)],
        ),
        ("no order", [("a", "cas", (1, 2), True, 0, 9), ("b", "cas", (2, 1), True, 0, 9)]),
        (
            "stale read",
            [
                ("a", "write", 1, None, 0, 1),
                ("b", "cas", (1, 2), True, 2, 3),
                ("b", "cas", (2, 3), True, 4, 5),
                ("c", "read", None, 1, 6, 7),
            ],
        ),
    ],
)
def test_each_anomaly_is_reported_under_its_name(history_of, name, rows):
    finding = linearizable(history_of(*rows))
    assert finding.result is Outcome.FAIL
    assert finding.names == (name,)
    assert finding.anomalies[0].summary and finding.anomalies[0].picture
    assert len(finding.anomalies[0].operations) <= len(rows)


def test_a_register_that_alternates_between_two_values_is_not_linearizable(history_of):
    history = history_of(
        ("a", "write", 1, None, 0, 5), ("b", "write", 2, None, 3, 7),
        ("c", "read", None, 2, 8, 12), ("d", "read", None, 1, 10, 14),
    )  # fmt: skip
    assert linearizable(history).names == ("no order",)


@pytest.mark.parametrize("second_value", [1, None])
def test_writing_a_value_twice_raises_an_error(history_of, second_value):
    with pytest.raises(LearnerError, match="twice"):
        linearizable(history_of(("a", "write", 1, None, 0, 1), ("b", "write", second_value, None, 2, 3)))


def test_an_unsupported_kind_of_operation_raises_an_error(history_of):
    with pytest.raises(LearnerError, match=r"does not support the operation get\(\) -> 1"):
        linearizable(history_of(("a", "get", None, 1, 0, 1)))


def test_overlapping_writes_may_take_effect_in_either_order(history_of):
    overlap = [("a", "write", 1, None, 0, 9), ("b", "write", 2, None, 0, 9)]
    for seen in (1, 2):
        assert linearizable(history_of(*overlap, ("c", "read", None, seen, 10, 11)))


def test_operations_that_touch_at_one_instant_are_concurrent(history_of):
    assert linearizable(history_of(("a", "write", 1, None, 0, 5), ("b", "read", None, None, 5, 6)))
    assert not linearizable(history_of(("a", "write", 1, None, 0, 5), ("b", "read", None, None, 6, 7)))


# ------------------------------------------------------------------------------------------- endings


def test_a_write_without_a_response_may_take_effect_late_or_never(history_of):
    unacknowledged = ("a", "write", 1, None, 0, None)
    assert linearizable(history_of(unacknowledged, ("b", "read", None, None, 5, 6), ("b", "read", None, 1, 7, 8)))
    assert linearizable(history_of(unacknowledged, ("b", "read", None, None, 5, 6), ("b", "read", None, None, 7, 8)))
    assert not linearizable(history_of(unacknowledged, ("b", "read", None, 1, 5, 6), ("b", "read", None, None, 7, 8)))


def test_a_failed_write_must_not_be_seen():
    failed = Operation("a", "write", value=1, called=0, returned=1, ending=Ending.FAILED)
    seen = Operation("b", "read", result=1, called=2, returned=3)
    assert linearizable(History([failed, seen])).names == ("never written",)
    assert linearizable(History([failed]))


def test_a_compare_and_set_that_failed_has_no_effect(history_of):
    written = ("a", "write", 1, None, 0, 1)
    assert linearizable(history_of(written, ("b", "cas", (1, 2), False, 2, 3), ("b", "read", None, 1, 4, 5)))


def test_an_observed_compare_and_set_without_a_response_requires_a_write_of_its_expected_value(history_of):
    rows = [("a", "cas", (1, 2), None, 0, None), ("b", "read", None, 2, 2, 3)]
    assert linearizable(history_of(*rows)).names == ("never written",)
    assert linearizable(history_of(("c", "write", 1, None, 0, None), *rows))


# ------------------------------------------------------------------------------------------- keys and values


def test_keys_are_checked_independently_and_the_shortest_proof_comes_first():
    def on_key(key, *rows):
        return [
            Operation(f"{key}{client}", kind, key, value, result, *times)
            for client, kind, value, result, *times in rows
        ]

    good = on_key("x", ("a", "write", 1, None, 0, 1), ("b", "read", None, 1, 2, 3))
    stale = on_key("y", ("a", "write", 1, None, 0, 1), ("a", "write", 2, None, 2, 3), ("b", "read", None, 1, 4, 5))
    never_written = on_key("z", ("b", "read", None, 7, 0, 1))
    assert linearizable(History(good))
    finding = linearizable(History([*good, *stale, *never_written]))
    assert [(anomaly.key, anomaly.name) for anomaly in finding.anomalies] == [
        ("z", "never written"),
        ("y", "stale read"),
    ]


@pytest.mark.parametrize(("written", "read"), [(1, True), (1, 1.0), (1, "1"), ([1], [True]), (0, None)])
def test_values_that_differ_in_json_are_different(history_of, written, read):
    assert linearizable(history_of(("a", "write", written, None, 0, 1), ("b", "read", None, written, 2, 3)))
    assert not linearizable(history_of(("a", "write", written, None, 0, 1), ("b", "read", None, read, 2, 3)))


def test_a_tuple_equals_the_list_that_it_becomes_in_json(history_of):
    assert linearizable(history_of(("a", "write", (1, 2), None, 0, 1), ("b", "read", None, [1, 2], 2, 3)))


# ------------------------------------------------------------------------------------------- agreement


def _random_history(reference, seed):
    rng = random.Random(seed)
    return reference.random_register(
        rng,
        size=rng.randrange(2, 9),
        cas=rng.choice((0, 0, 0.3, 0.6)),
        crashed=rng.choice((0, 0.2, 0.3, 0.4)),
        clients=rng.choice((2, 3, 4)),
    )


@settings(max_examples=500, deadline=None)
@given(seed=seeds)
def test_the_checker_agrees_with_a_brute_force_search(reference, seed):
    history = _random_history(reference, seed)
    assert bool(linearizable(history)) is reference.brute_force(history, None, reference.register)


def test_the_random_histories_include_valid_and_invalid_ones(reference):
    assert 10 < sum(bool(linearizable(_random_history(reference, seed))) for seed in range(100)) < 90


@settings(max_examples=150, deadline=None)
@given(seed=seeds)
def test_the_operations_of_an_anomaly_are_a_violation_by_themselves(reference, seed):
    finding = linearizable(_random_history(reference, seed))
    for anomaly in finding.anomalies:
        assert not reference.brute_force(anomaly.operations, None, reference.register)


@settings(max_examples=150, deadline=None)
@given(seed=seeds)
def test_a_witness_explains_all_results_and_respects_real_time(reference, seed):
    history = _random_history(reference, seed)
    finding = linearizable(history)
    state = None
    latest = float("-inf")
    for operation in finding.witness:
        (state,) = reference.register(state, operation)
        assert operation.returned is None or operation.returned >= latest
        latest = max(latest, operation.called)
    if finding:
        successful = {id(op) for op in history if op.ending is Ending.OK}
        assert successful <= {id(op) for op in finding.witness}


@settings(max_examples=100, deadline=None)
@given(seed=seeds)
def test_widening_the_intervals_keeps_a_history_linearizable(reference, seed):
    history = _random_history(reference, seed)
    rng = random.Random(seed)
    wider = [
        Operation(index, op.kind, op.key, op.value, op.result, op.called - rng.randrange(3),
                  None if op.returned is None else op.returned + rng.randrange(3), op.ending)
        for index, op in enumerate(history)
    ]  # fmt: skip
    if linearizable(history):
        assert linearizable(History(wider))


# ------------------------------------------------------------------------------------------- size


def test_one_stale_read_among_thousands_of_operations_has_a_proof_of_three():
    operations = []
    clock = 0
    last = None
    for number in range(3000):
        clock += 2
        if number % 2:
            operations.append(Operation("b", "read", result=last, called=clock, returned=clock + 1))
        else:
            last = number
            operations.append(Operation("a", "write", value=last, called=clock, returned=clock + 1))
    operations.append(Operation("b", "read", result=last - 2, called=clock + 3, returned=clock + 4))
    (anomaly,) = linearizable(History(operations)).anomalies
    assert anomaly.name == "stale read" and len(anomaly.operations) == 3


def test_an_empty_history_is_linearizable():
    assert linearizable(History())
