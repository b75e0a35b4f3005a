"""Check partitioned logs like Kafka's: polls must return the sent messages at their offsets, in order, without skips.

No search is needed, because the offsets give the order. Each response to a send or a poll is an **observation** that a
value is stored at an offset of a key. Together, the observations must describe one log per key, with one value per
offset and one offset per value.

- Offsets may have gaps, so a poll has skipped an offset only if that offset was observed. If its message was
  sent only after the poll, the fault is the send's: it has *filled a gap* that the consumer had already passed.
- An acknowledged message that was never polled is an anomaly only if a poll got past its offset or reached the end of
  the log.
- A send without a response may or may not be in the log. A send that failed must not be.

This is modeled on Maelstrom's kafka workload. Most anomalies have the names that Jepsen's Kafka checker uses (lost
write, inconsistent offsets, nonmonotonic poll, poll skip).
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import Any

from labsupport.checkers.finding import Anomaly, Finding, conclude
from labsupport.checkers.values import canonical
from labsupport.node.history import Ending, History, Operation

Observation = tuple[Operation, str, int, Any]  # The fields are the send or poll, the key, the offset and the value.


def partitioned_log(history: History, final_from: float | None = None) -> Finding:
    """Check that the sends and polls of a history are consistent with one append-only log per key.

    Args:
        history: Operations of three kinds. A "send" has a key and a value that is unique for that key, and its result
            is the offset. The result of a "poll" maps keys to lists of [offset, value]. A client's poll must continue
            where its previous one ended, unless an "assign" has reset the client's positions.
        final_from: The time at which the clients began to poll all logs from the beginning, or None if they did not. An
            acknowledged message that was never polled is *unseen* if a final poll reached the end of its log. If none
            did, the result is unknown.

    >>> finding = partitioned_log(History([
    ...     Operation("p", "send", key="k", value=10, result=0, called=0, returned=1),
    ...     Operation("p", "send", key="k", value=11, result=1, called=2, returned=3),
    ...     Operation("c", "poll", result={"k": [[1, 11]]}, called=4, returned=5),
    ... ]))
    >>> finding.summary
    'lost write: 10 was acknowledged at offset 0 of k and never polled, although a poll returned 11 at offset 1.'
    """
    sends: dict[tuple[str, Hashable], Operation] = {}
    for operation in history:
        if operation.kind == "send":
            sends.setdefault((str(operation.key), canonical(operation.value)), operation)
    observations = [(op, *message) for op in history if op.ending is Ending.OK for message in _messages(op)]
    polled = [observation for observation in observations if observation[0].kind == "poll"]
    # Iterating in reverse makes the first observation of each offset overwrite the later ones.
    log = {(key, offset): (value, op) for op, key, offset, value in reversed(observations)}
    polled_messages = {(key, canonical(value)) for _, key, _, value in polled}
    unpolled = [send for message, send in sends.items() if send.ending is Ending.OK and message not in polled_messages]
    polls_at_end = {} if final_from is None else _polls_at_end(history, final_from)
    anomalies = [
        *_offset_conflicts(observations, log),
        *_unexpected_messages(sends, polled),
        *_lost_messages(unpolled, polled, polls_at_end),
        *_client_order_violations(history, _first_sends(observations, sends)),
    ]
    unknown = "" if polled else "No poll completed, so the result is unknown."
    if unpolled and final_from is not None:
        unknown = (
            f"{len(unpolled):,} acknowledged messages were never polled, and no final poll reached the end of "
            "their logs. The nodes are too slow for this load, so try a lower rate."
        )
    good = f"{len(polled_messages):,} messages were polled as they were sent."
    polls = sum(op.kind == "poll" and op.ending is Ending.OK and bool(op.result) for op in history)
    details = {"sends": len(sends), "polls": polls, "offsets": len(log)}
    return conclude("partitioned log", anomalies, good=good, unknown=unknown, details=details)


def _messages(operation: Operation) -> Iterator[tuple[str, int, Any]]:
    """Yield the key, offset and value of each message that a successful send stored or a successful poll returned."""
    if operation.kind == "send" and type(operation.result) is int:
        yield str(operation.key), operation.result, operation.value
    elif operation.kind == "poll":
        for key, pairs in (operation.result or {}).items():
            for offset, value in pairs:
                yield str(key), offset, value


def _first_sends(
    observations: Sequence[Observation], sends: Mapping[tuple[str, Hashable], Operation]
) -> dict[tuple[str, int], Operation]:
    """Map each observed key and offset to the earliest send of a message there, or to the poll of one never sent."""
    origins: dict[tuple[str, int], Operation] = {}
    for operation, key, offset, value in observations:
        origin = sends.get((key, canonical(value)), operation)
        if (key, offset) not in origins or origin.called < origins[key, offset].called:
            origins[key, offset] = origin
    return origins


def _filled_gap(poll: Operation, polled_offset: int, send: Operation, offset: int) -> Anomaly:
    """Return the anomaly of a send that was given an offset which an earlier poll had already passed."""
    summary = (
        f"{send.value!r} was sent after {poll.client} had polled offset {polled_offset} of {send.key}, but was stored "
        f"at offset {offset}, which that consumer had already passed."
    )
    return Anomaly("filled gap", summary, operations=(poll, send), key=str(send.key))


def _offset_conflicts(
    observations: Sequence[Observation], log: Mapping[tuple[str, int], tuple[Any, Operation]]
) -> Iterable[Anomaly]:
    """Return one anomaly for each offset that held two values, and one for each value that appeared at two offsets.

    `log` maps a key and an offset to the value that was first observed there, and the operation that observed it.
    """
    first_offsets = {(key, canonical(value)): (offset, op) for op, key, offset, value in reversed(observations)}
    anomalies: dict[tuple, Anomaly] = {}
    for operation, key, offset, value in observations:
        first_value, earlier = log[key, offset]
        if canonical(first_value) != canonical(value):
            summary = (
                f"offset {offset} of {key} held two different messages: {earlier.client} saw {first_value!r} there, "
                f"and {operation.client} saw {value!r}."
            )
            anomaly = Anomaly("inconsistent offsets", summary, operations=(earlier, operation), key=key)
            anomalies.setdefault((anomaly.name, key, offset), anomaly)
        first_offset, earlier = first_offsets[key, canonical(value)]
        if first_offset != offset:
            summary = f"{value!r} appears twice in {key}, at offsets {first_offset} and {offset}."
            anomaly = Anomaly("duplicate", summary, operations=(earlier, operation), key=key)
            anomalies.setdefault((anomaly.name, key, canonical(value)), anomaly)
    return anomalies.values()


def _unexpected_messages(
    sends: Mapping[tuple[str, Hashable], Operation], polled: Sequence[Observation]
) -> Iterator[Anomaly]:
    """Yield an anomaly for each polled message that was never sent, whose send failed, or that was sent only later."""
    for poll, key, _, value in polled:
        send = sends.get((key, canonical(value)))
        prefix = f"{poll.client} polled {value!r} from {key}"
        if send is None:
            yield Anomaly("never sent", f"{prefix}, which no client sent.", operations=(poll,), key=key)
        elif send.ending is Ending.FAILED:
            summary = f"{prefix}, although the request that sent it had definitely failed."
            yield Anomaly("aborted read", summary, operations=(send, poll), key=key)
        elif poll.precedes(send):
            yield Anomaly("read before sent", f"{prefix}, before it was sent.", operations=(poll, send), key=key)


def _polls_at_end(history: History, final_from: float) -> dict[str, Operation]:
    """Map each key to the last final poll that reached the end of its log, by requesting it and getting no messages."""
    assigned_keys: dict[object, list[str]] = {}
    polls: dict[str, Operation] = {}
    for operation in history:
        if operation.kind == "assign" and operation.ending is Ending.OK:
            assigned_keys[operation.client] = [str(key) for key in operation.value]
        elif operation.kind == "poll" and operation.ending is Ending.OK and operation.called >= final_from:
            keys_with_messages = {str(key) for key, pairs in operation.result.items() if pairs}
            for key in assigned_keys.get(operation.client, ()):
                if key not in keys_with_messages:
                    polls[key] = operation
    return polls


def _lost_messages(
    unpolled: Sequence[Operation], polled: Sequence[Observation], polls_at_end: Mapping[str, Operation]
) -> Iterator[Anomaly]:
    """Yield an anomaly for each acknowledged send in `unpolled` that a poll should have returned.

    It is a *lost write* if a poll got as far as its offset, and *unseen* if a later poll reached the end of the log.
    """
    descending: dict[str, list[Observation]] = {}
    for observation in sorted(polled, key=lambda observation: observation[2], reverse=True):
        descending.setdefault(observation[1], []).append(observation)
    for send in unpolled:
        key = str(send.key)
        offset = send.result
        if type(offset) is not int:
            continue
        summary = f"{send.value!r} was acknowledged at offset {offset} of {key} and never polled"
        passing = [observation for observation in descending.get(key, ()) if observation[2] >= offset]
        # A poll that ended before the send began cannot have returned the message.
        witnesses = [observation for observation in passing if not observation[0].precedes(send)]
        if witnesses:
            poll, _, polled_offset, value = witnesses[0]
            summary += f", although a poll returned {value!r} at offset {polled_offset}."
            yield Anomaly("lost write", summary, operations=(send, poll), key=key)
        elif passing:
            poll, _, polled_offset, _ = passing[0]
            yield _filled_gap(poll, polled_offset, send, offset)
        elif key in polls_at_end and send.precedes(polls_at_end[key]):
            summary += f", and the final poll by {polls_at_end[key].client} reached the end of the log."
            yield Anomaly("unseen", summary, operations=(send, polls_at_end[key]), key=key)


def _is_sent_after(poll: Operation, origin: Operation) -> bool:
    return origin.kind == "send" and poll.precedes(origin)


def _client_order_violations(history: History, origins: Mapping[tuple[str, int], Operation]) -> Iterator[Anomaly]:
    """Yield an anomaly wherever the offsets of a client's sends or polls do not increase, or its polls skip one.

    `origins` is the result of `_first_sends`.
    """
    next_offsets = {
        (key, offset): next_offset
        for (key, offset), (next_key, next_offset) in pairwise(sorted(origins))
        if key == next_key
    }
    # A stream is one client's sends or polls of one key. This maps it to its latest offset and operation.
    latest: dict[tuple[Any, str, str], tuple[int, Operation]] = {}
    for operation in history:
        client = operation.client
        kind = operation.kind
        if kind == "assign":
            # After an assignment, the client may resume polling at any offset.
            latest = {stream: position for stream, position in latest.items() if stream[:2] != (client, "poll")}
        if operation.ending is not Ending.OK:
            continue
        for key, offset, _ in _messages(operation):
            previous, earlier = latest.get((client, kind, key), (-1, operation))
            involved = (operation,) if earlier is operation else (earlier, operation)
            expected = next_offsets.get((key, previous), offset)
            if offset <= previous:
                summary = (
                    f"a {kind} gave {client} offset {offset} of {key} after offset {previous}, but offsets must "
                    "increase."
                )
                yield Anomaly(f"nonmonotonic {kind}", summary, operations=involved, key=key)
            elif kind == "poll" and expected < offset:
                skipped = expected
                while skipped < offset and _is_sent_after(operation, origins[key, skipped]):
                    skipped = next_offsets[key, skipped]
                if skipped == offset:  # None of the messages in the gap existed yet.
                    yield _filled_gap(operation, offset, origins[key, expected], expected)
                else:
                    jump = f"jumped from offset {previous} of {key} to {offset} and skipped {skipped}"
                    yield Anomaly("poll skip", f"the polls of {client} {jump}.", operations=involved, key=key)
            latest[client, kind, key] = offset, operation
