"""Test the checker for partitioned logs on each kind of anomaly, and on histories that Kafka allows."""

from __future__ import annotations

import pytest

from labsupport.checkers.kafka import partitioned_log
from labsupport.node.history import Ending, History, Operation
from labsupport.node.verdict import Outcome


def send(value, offset, at, client="p", ending=Ending.OK):
    return Operation(client, "send", "k", value, offset, at, None if ending is Ending.UNKNOWN else at + 1, ending)


def poll(at, *pairs, client="c"):
    return Operation(client, "poll", None, None, {"k": [list(pair) for pair in pairs]}, at, at + 1)


WITH_GAP = [send(10, 0, 0), send(13, 3, 2), poll(4, (0, 10), (3, 13))]


@pytest.mark.parametrize(
    ("rows", "names"),
    [
        ([send(10, 0, 0), send(11, 1, 2), poll(4, (0, 10), (1, 11))], ()),
        ([send(10, 0, 0), send(11, 1, 2), poll(4, (0, 10))], ()),
        ([send(10, 0, 0), send(11, 1, 2), poll(4, (1, 11))], ("lost write",)),
        ([send(10, 0, 0), send(11, 5, 2), poll(4, (0, 10), (5, 11))], ()),
        (
            [send(10, 0, 0), poll(4, (0, 10)), poll(6, (0, 12), client="d"), send(12, 0, 0, "q")],
            ("inconsistent offsets",),
        ),
        ([send(10, 0, 0), poll(4, (0, 10), (1, 10))], ("duplicate",)),
        ([poll(4, (0, 10))], ("never sent",)),
        ([send(10, None, 0, ending=Ending.FAILED), poll(4, (0, 10))], ("aborted read",)),
        ([send(10, None, 0, ending=Ending.UNKNOWN), poll(4, (0, 10))], ()),
        ([poll(0, (0, 10)), send(10, 0, 5)], ("read before sent",)),
        ([send(10, 0, 0), send(11, 1, 2), poll(4, (0, 10), (1, 11)), poll(6, (0, 10))], ("nonmonotonic poll",)),
        (
            [send(10, 0, 0), send(11, 1, 2), send(12, 2, 4), poll(6, (0, 10), (2, 12)), poll(8, (1, 11), client="d")],
            ("poll skip",),
        ),
        # A poll is not blamed for a message that was sent after it, whether or not that message is ever polled.
        ([*WITH_GAP, send(11, 1, 6, "q"), poll(8, (1, 11), client="d")], ("filled gap",)),
        ([*WITH_GAP, send(11, 1, 6, "q")], ("filled gap",)),
        ([*WITH_GAP, send(11, 1, 6, "q"), poll(8, (3, 13), client="d")], ("lost write", "filled gap")),
        # It is blamed for an earlier message in the same gap.
        ([*WITH_GAP, send(11, 1, 6, "q"), send(12, 2, 0, "r"), poll(8, (1, 11), (2, 12), client="d")], ("poll skip",)),
        ([send(10, 1, 0), send(11, 0, 2), poll(4, (0, 11), (1, 10))], ("nonmonotonic send",)),
    ],
)
def test_a_log_history_yields_exactly_the_expected_anomalies(rows, names):
    finding = partitioned_log(History(rows))
    assert finding.names == names
    assert all(anomaly.operations and anomaly.summary for anomaly in finding.anomalies)


def test_a_client_may_poll_the_same_offset_again_after_an_assignment():
    assign = Operation("c", "assign", None, ["k"], None, 6, 7)
    rows = [send(10, 0, 0), poll(4, (0, 10)), assign, poll(8, (0, 10))]
    assert partitioned_log(History(rows))


def test_the_result_is_unknown_without_polls():
    assert partitioned_log(History([send(10, 0, 0)])).result is Outcome.UNKNOWN


def test_an_unpolled_message_is_unseen_only_if_a_final_poll_reached_the_end_of_the_log():
    history = [
        send(1, 0, 0),
        send(2, 1, 2),
        send(3, None, 4, ending=Ending.UNKNOWN),
        Operation("c", "assign", "beginning", ["k"], None, 5, 5),
        poll(6, (0, 1)),
    ]
    assert partitioned_log(History(history))
    assert partitioned_log(History([*history, poll(8)]), final_from=5).names == ("unseen",)


def test_the_result_is_unknown_if_the_last_poll_gets_no_response():
    history = [send(1, 0, 0), send(2, 1, 2), Operation("c", "assign", "beginning", ["k"], None, 5, 5), poll(6, (0, 1))]
    finding = partitioned_log(
        History([*history, Operation("c", "poll", called=8, ending=Ending.UNKNOWN)]), final_from=5
    )
    assert finding.result is Outcome.UNKNOWN and "too slow" in finding.summary
