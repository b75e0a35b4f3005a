"""Test the checkers for broadcasts, counters and unique IDs on valid histories and on each kind of anomaly."""

from __future__ import annotations

import pytest

from labsupport.checkers.convergence import broadcast, counter_total
from labsupport.checkers.ids import unique_ids
from labsupport.node.history import Ending, History, Operation
from labsupport.node.verdict import Outcome

OK, FAILED, UNKNOWN = Ending


def op(client, kind, value=None, result=None, at=0, key="k", ending=OK, duration=1):
    returned = None if ending is UNKNOWN else at + duration
    return Operation(client, kind, key, value, result, at, returned, ending)


# ------------------------------------------------------------------------------------------- convergence


def add(value, at, client="a", **options):
    return op(client, "add", value, at=at, key=None, **options)


def read(result, at, client="a"):
    return op(client, "read", result=result, at=at, key=None)


@pytest.mark.parametrize(
    ("rows", "result", "names"),
    [
        ([add(1, 0), read([1], 4)], "pass", ()),
        ([add(1, 0), read([], 2), read([1], 4)], "pass", ()),
        ([add(1, 0), read([1], 2), read([], 4)], "fail", ("lost",)),
        ([add(1, 0), read([1, 7], 4)], "fail", ("never added",)),
        ([add(1, 0), read([1, 1], 4)], "fail", ("duplicated",)),
        ([add(1, 0), read([1], 2)], "unknown", ()),
        ([add(1, 0), add(2, 0, "b", ending=UNKNOWN), read([1], 4)], "pass", ()),
        ([add(1, 0, ending=UNKNOWN), read([1], 2), read([], 4)], "fail", ("lost",)),
    ],
)
def test_final_reads_must_contain_every_acknowledged_or_previously_read_element(rows, result, names):
    finding = broadcast(History(rows), final_from=4)
    assert (finding.result.value, finding.names) == (result, names)


def test_broadcast_reports_how_long_reads_missed_each_element():
    rows = [add(1, 0), add(2, 0, "b"), read([2], 3, "b"), read([1, 2], 9, "b")]
    assert broadcast(History(rows), final_from=9).latencies == [2, 0]


def test_an_element_is_lost_only_if_all_final_reads_succeed_and_lack_it():
    adds = [add(1, 0), add(2, 2, ending=UNKNOWN), add(3, 2, "b")]
    assert broadcast(History([*adds, read([1, 2, 3], 5), read([3, 1], 5, "b")]), final_from=5)
    partly_missing = broadcast(History([*adds, read([1, 3], 5), read([1], 6, "b")]), final_from=5)
    assert (
        partly_missing.names == ("missing",)
        and "b is missing the element of add(3); a has it" in partly_missing.summary
    )
    assert broadcast(History([*adds, read([1], 5), read([1], 6, "b")]), final_from=5).names == ("lost",)
    timed_out_read = op("c", "read", at=6, key=None, ending=UNKNOWN)
    inconclusive = broadcast(History([*adds, read([1], 5), timed_out_read]), final_from=5)
    assert inconclusive.names == ("missing",) and "some final reads got no response" in inconclusive.summary


@pytest.mark.parametrize("invoked_at", [5, 6, 7])
def test_an_element_is_not_lost_if_any_final_read_got_no_response(invoked_at):
    timed_out_read = op("b", "read", at=invoked_at, key=None, ending=UNKNOWN)
    finding = broadcast(History([add(1, 0), read([], 6), timed_out_read]), final_from=5)
    assert finding.names == ("missing",)


def test_an_unknown_broadcast_result_says_whether_final_reads_or_elements_were_lacking():
    without_final_reads = broadcast(History([add(1, 0), read([1], 2)]), final_from=5)
    assert without_final_reads.result is Outcome.UNKNOWN and "No final read" in without_final_reads.summary
    without_elements = broadcast(History([read([], 5)]), final_from=5)
    assert without_elements.result is Outcome.UNKNOWN and "No element" in without_elements.summary


@pytest.mark.parametrize(("total", "is_valid"), [(5, True), (2, True), (9, True), (3, False), (10, False), (0, False)])
def test_a_final_counter_read_may_include_any_subset_of_the_unacknowledged_additions(total, is_valid):
    rows = [add(5, 0), add(4, 0, "b", ending=UNKNOWN), add(-3, 0, "c", ending=UNKNOWN), add(9, 0, "d", ending=FAILED)]
    assert bool(counter_total(History([*rows, read(total, 5)]), final_from=5)) is is_valid
    assert bool(counter_total(History([*rows, read(99, 0, "e"), read(5, 5, "e")]), final_from=5))


# ------------------------------------------------------------------------------------------- ids


def test_only_equal_ids_from_successful_operations_are_duplicates():
    def generate(client, result, at, **options):
        return op(client, "generate", result=result, at=at, **options)

    assert unique_ids(History([generate("a", 1, 0), generate("b", "1", 0), generate("c", True, 0)]))
    assert unique_ids(History([generate("a", [1, 2], 0), generate("b", [1, 2], 0)])).names == ("duplicate id",)
    assert unique_ids(History([generate("a", 1, 0), generate("b", 1, 0, ending=UNKNOWN)]))
    assert unique_ids(History()).result is Outcome.UNKNOWN
