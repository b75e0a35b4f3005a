"""Test the order of operations in a `History`, and the text form of an `Operation`."""

from __future__ import annotations

from labsupport.node.history import Ending, History, Operation


def test_a_history_sorts_operations_by_call_time():
    late, early = Operation("a", "read", called=5, returned=6), Operation("b", "read", called=1, returned=9)
    assert list(History([late, early])) == [early, late]


def test_the_text_of_an_operation_distinguishes_numbers_strings_and_unknown_results():
    assert Operation("a", "write", key="x", value=1, called=0, returned=1).text == "write(x, 1)"
    assert Operation("a", "write", key="x", value="1", called=0, returned=1).text == "write(x, '1')"
    assert Operation("a", "read", key="x", result=None, called=0, returned=1).text == "read(x) -> None"
    assert Operation("a", "cas", value=(1, 2), called=0, ending=Ending.UNKNOWN).text == "cas(1, 2) -> ?"
