"""Tell from a run's messages what a broker will do later, such as deliver more work."""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Sequence
from typing import Any, NamedTuple

from labsupport.observe.sweep.steps import Step
from labsupport.observe.wiretap import JOINS, WireEvent

PREPARATIONS = ("SCRIPT", "LMOVE", "RPOPLPUSH")  # The moves return unfinished jobs from a processing list.
DEFAULT_ACK_WAIT_S = 30.0
KAFKA_TIMEOUT = re.compile(r"(session\.timeout\.ms|max\.poll\.interval\.ms)=(\d+)")


class Delay(NamedTuple):
    """How long a broker withholds work, and the setting that says so. If the wire lacks it, its default is assumed."""

    seconds: float
    setting: str
    is_assumed: bool = False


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


def rebalance_delays(messages: Sequence[WireEvent]) -> list[Delay]:
    """Return how long Kafka may wait for a crashed member before it answers a process's JoinGroup, if it has not."""
    joins = [event for event in messages if event.label.startswith(JOINS)]
    if not (joins and joins[-1].sent):
        return []
    timeouts = KAFKA_TIMEOUT.findall(joins[-1].text)
    delays = [Delay(int(value) / 1000, f"the Kafka consumer's {name}") for name, value in timeouts]
    return [min(delays, key=lambda delay: delay.seconds)] if delays else []


def redelivery_delay_s(messages: Sequence[WireEvent]) -> float:
    """Return how long JetStream may withhold a message that nobody has acknowledged, or 0 if there is none."""
    return max((delay.seconds for delay in redelivery_delays(messages)), default=0.0)


def redelivery_delays(messages: Sequence[WireEvent], before: int | None = None) -> list[Delay]:
    """Return JetStream's delay for each unacknowledged message, or for those last delivered `before` an index."""
    deliveries = {}  # For each unacknowledged message, this holds its last delivery's index, consumer and number.
    schedules: dict[tuple[str, str], list[Delay]] = {}
    max_deliveries: dict[tuple[str, str], int] = {}
    for index, event in enumerate(messages):
        if event.reply.startswith("$JS.ACK."):
            tokens = event.reply.split(".")
            stream, consumer, number, sequence = tokens[2:6] if len(tokens) == 9 else tokens[4:8]
            if event.kind == "deliver" and schedules.get((stream, consumer)) != []:
                deliveries[stream, sequence] = (index, consumer, int(number))
            elif event.kind in ("ack", "refuse") and not event.passage.is_lost:
                deliveries.pop((stream, sequence), None)
        elif event.kind == "deliver" and any(b'"ack_policy"' in body for body in event.bodies):
            with contextlib.suppress(ValueError, LookupError, TypeError):  # It may be a program's own payload.
                info = json.loads(event.bodies[0])
                schedules[info["stream_name"], info["name"]] = _schedule(info["name"], info["config"])
                max_deliveries[info["stream_name"], info["name"]] = info["config"]["max_deliver"]
    delays = []
    for (stream, _), (index, consumer, count) in deliveries.items():
        assumed = Delay(DEFAULT_ACK_WAIT_S, f"the ack_wait of the JetStream consumer {consumer}", is_assumed=True)
        is_last_delivery = count == max_deliveries.get((stream, consumer))
        if not is_last_delivery and (before is None or index < before):
            delays += schedules.get((stream, consumer), [assumed])[:count][-1:]
    return delays


def _schedule(consumer: str, config: dict[str, Any]) -> list[Delay]:
    """Return a JetStream consumer's delay after each delivery of a message. The last one repeats."""
    if config["ack_policy"] == "none":
        return []
    name = "backoff" if config.get("backoff") else "ack_wait"
    delays_ns = config.get("backoff") or [config["ack_wait"]]
    return [Delay(delay_ns / 1e9, f"the {name} of the JetStream consumer {consumer}") for delay_ns in delays_ns]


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
