"""Tell from a run's messages what a broker will do later, such as deliver more work."""

from __future__ import annotations

import contextlib
import json
from collections.abc import Sequence

from labsupport.observe.sweep.steps import Step
from labsupport.observe.wiretap import JOINS, WireEvent

PREPARATIONS = ("SCRIPT", "LMOVE", "RPOPLPUSH")  # The moves return unfinished jobs from a processing list.
DEFAULT_ACK_WAIT_S = 30.0


def is_declaration(event: WireEvent) -> bool:
    """Return whether the program declares or binds a queue or an exchange, which it can safely repeat."""
    return event.name.endswith((".Declare", ".Bind"))


def is_acknowledgement(event: WireEvent) -> bool:
    """Return whether the program tells a broker that it has finished a delivery."""
    return event.sent and (event.kind == "ack" or event.label == "OffsetCommit")


def has_acknowledged(steps: Sequence[Step]) -> bool:
    """Return whether the last request was an acknowledgement."""
    return next((is_acknowledgement(step.event) for step in reversed(steps) if step.event.sent), False)


def is_joining(messages: Sequence[WireEvent]) -> bool:
    """Return whether a process waits for Kafka's partitions, which a crashed member keeps until its session expires."""
    joins = [event for event in messages if event.name == JOINS or event.label.startswith(JOINS)]
    if not joins:
        return False
    is_unanswered = joins[-1].sent and joins[-1].label.startswith(JOINS)
    return is_unanswered or not any(event.label.startswith("Fetch") for event in messages)


def redelivery_delay_s(messages: Sequence[WireEvent]) -> float:
    """Return how long JetStream may withhold a message that nobody has acknowledged, or 0 if there is none."""
    consumers = {}  # For each unacknowledged message, this holds the consumer that delivered it.
    delays_s: dict[tuple[str, str], float] = {}
    for event in messages:
        if event.reply.startswith("$JS.ACK."):
            tokens = event.reply.split(".")
            stream, consumer, _, sequence = tokens[2:6] if len(tokens) == 9 else tokens[4:8]
            if event.kind == "deliver" and delays_s.get((stream, consumer)) != 0:
                consumers[stream, sequence] = (stream, consumer)
            elif event.kind in ("ack", "refuse") and not event.passage.is_lost:
                consumers.pop((stream, sequence), None)
        elif event.kind == "deliver" and any(b'"ack_policy"' in body for body in event.bodies):
            with contextlib.suppress(ValueError, LookupError, TypeError):  # It may be a program's own payload.
                info = json.loads(event.bodies[0])
                config = info["config"]
                delay_s = 0 if config["ack_policy"] == "none" else config["ack_wait"] / 1e9
                delays_s[info["stream_name"], info["name"]] = delay_s
    return max((delays_s.get(consumer, DEFAULT_ACK_WAIT_S) for consumer in consumers.values()), default=0.0)


def only_waits_for_jobs(steps: Sequence[Step]) -> bool:
    """Return whether a process does nothing but wait, without a timeout, for a server that would deliver at once."""
    events = [step.event for step in steps]
    work = (event for event in events if event.kind in ("command", "deliver") and event.name not in PREPARATIONS)
    first = next(work, None)
    if first and first.kind == "command":  # A process that reads a store unprompted may do so again.
        return _pops_forever(first) and _pops_forever(events[-1])
    subscriptions = [event for event in events if event.name in ("Basic.Consume", "SUB")]
    if not subscriptions or any(event.kind in ("retry", "refuse") for event in events):
        return False
    if all(event.name == "SUB" or "no_ack=true" in event.text for event in subscriptions):
        return True
    acknowledged = sum(len(event.bodies) for event in events if event.kind == "ack" and event.sent)
    return acknowledged >= sum(event.kind == "deliver" for event in events)


def _pops_forever(event: WireEvent) -> bool:
    return event.sent and event.name in ("BLPOP", "BRPOP", "BLMOVE", "BRPOPLPUSH") and event.words[-1] == "0"
