"""Choose the event of a test case at which the learner starts reading."""

from __future__ import annotations

import re
from collections.abc import Sequence

from labsupport.node.case_record import MESSAGES, CaseEvent, EventKind, Nature

ABORT = "raises Exception"  # This is how gRPC's `abort` leaves a method.


def ending_of(events: Sequence[CaseEvent]) -> CaseEvent | None:
    """Return the event that shows how far one process got: its kill, or else the last step of the learner's code."""
    kills = [event for event in events if event.kind is EventKind.KILL]
    steps = [event for event in events if event.kind in (EventKind.LINE, EventKind.RETURN)]
    others = [event for event in events if event.kind is EventKind.EXIT or event.place or event.last_line]
    return next((event for event in reversed(kills or steps or others) if not event.is_routine), None)


def start_of_timeout(proof: CaseEvent | None, earlier_mistakes: Sequence[CaseEvent], actor: str) -> CaseEvent | None:
    """Return the event to mark if a wait for the process `actor` has timed out, and the check does not know why.

    An earlier exception may have left the code unable to act. A heartbeat or an empty poll explains nothing.
    """
    own = [event for event in earlier_mistakes if event.process == actor]
    if earlier_mistakes:
        return (own or earlier_mistakes)[-1]
    return None if proof and proof.is_routine else proof


def last_mention(events: Sequence[CaseEvent], texts: Sequence[str]) -> CaseEvent | None:
    """Return the last event whose sentence contains all of `texts`, and prefer one that is not routine.

    The learner's source and output do not count.
    """
    searched = (event for event in reversed(events) if event.kind not in (EventKind.LINE, EventKind.OUTPUT))
    found = [event for event in searched if all(text in str(event) for text in texts)]
    return min(found, key=lambda event: event.is_routine, default=None)


def is_cited(event: CaseEvent, got: str) -> bool:
    """Return whether the verdict names the exception of `event` as what the code did."""
    return bool(event.raised and re.match(rf"{re.escape(event.raised.kind)}\b", got))


def choose_opening(
    events: Sequence[CaseEvent], proof: CaseEvent | None, got: str, expects_exceptions: bool
) -> tuple[CaseEvent, bool, bool]:
    """Return the event at which to start reading, followed by `is_named` and `is_proven` of its `CaseRecord`."""
    escaped = [event for event in events if event.raised and event.raised.has_escaped]
    mistakes = [event for event in escaped if event.is_escape(Nature.MISTAKE) and not expects_exceptions]
    cited = [event for event in escaped if is_cited(event, got)]
    if expects_exceptions:
        cited = [event for event in cited if event.is_escape(Nature.MISTAKE)]
    elif proof and proof.kind is EventKind.SEND:
        # An exception that signals a result, such as a declared one of Thrift, is the reply and not the cause.
        cited = [event for event in cited if not event.is_escape(Nature.DELIBERATE)]
    if cited:
        return cited[-1], True, cited[-1].text != ABORT
    if proof and proof.kind is EventKind.SEND:
        # What a library raises after the message that the check objects to, on no line of the code, is a side effect.
        mistakes = [event for event in mistakes if event.place or event.at_s < proof.at_s]
    if mistakes:
        return mistakes[0], True, not _is_own_raise(mistakes[0])
    if proof:
        return proof, True, False
    messages = [event for event in events if event.kind in MESSAGES and not event.is_routine]
    sent = [event for event in messages if event.kind is EventKind.SEND]
    relevant = [event for event in sent if event.is_relevant]
    outputs = [event for event in events if event.kind is EventKind.OUTPUT]
    faults = [event for event in escaped if event.is_escape(Nature.FAULT)]
    return (faults or relevant or sent or outputs or events)[-1], False, False


def _is_own_raise(event: CaseEvent) -> bool:
    """Return whether the code meant to raise an exception, which may be the right way to report an error to a library.

    Python can also reject the `raise` statement itself, for example because of a misspelled class.
    """
    code = event.place.code if event.place else ""
    kind = event.raised.kind if event.raised else ""
    is_rejected = kind in ("NameError", "AttributeError", "TypeError") and kind not in code
    return bool(re.search(r"(^|: )raise\b", code)) and not is_rejected
