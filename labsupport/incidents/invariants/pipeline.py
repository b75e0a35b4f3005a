"""Check that one stable consumer group bills each order once, and commits its progress.

Both consumers must stay in the group, and every billed order must be readable in the topic. A right repair still
passes if it also sets `read_uncommitted`, because no transaction aborts.
"""

from __future__ import annotations

import contextlib
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from labsupport.incidents.deployment import Deployment
from labsupport.incidents.invariants.base import Breach, Instability, Invariant, Round, require_once
from labsupport.incidents.scenarios.pipeline import TIMEOUT_S, TOPIC

GROUP = "billing"
CONSUMERS = ("billing-1", "billing-2")


class Member(NamedTuple):
    """A member of a consumer group. A consumer that leaves and joins again gets a new `id`."""

    group: str
    client: str
    id: str


class OneGroup(Invariant):
    """The invariant of lesson 05."""

    def __init__(self, system: Deployment) -> None:
        from confluent_kafka.admin import AdminClient

        super().__init__(system)
        self._admin = AdminClient(self.scenario.server.options)

    def sample(self) -> list[Member]:
        with _as_connection_error():
            listing = self._admin.list_consumer_groups(request_timeout=TIMEOUT_S).result()
            if listing.errors:
                raise ConnectionError(str(listing.errors[0]))
            names = [group.group_id for group in listing.valid]
            groups = self._admin.describe_consumer_groups(names, request_timeout=TIMEOUT_S) if names else {}
            return sorted(
                Member(name, member.client_id, member.member_id)
                for name, group in groups.items()
                for member in group.result().members
            )

    def check_healthy(self, seen: Round) -> str:
        group = require_one_group([*seen.samples, self.sample()])
        require_once(seen.completions)
        positions = self._positions({entry["id"] for entry in seen.completions})
        self.settle(lambda: uncommitted(group, positions, self._committed(group)))
        return f"Both consumers stayed in the group `{group}`, which billed each new order once and committed past it."

    def _positions(self, orders: Collection[str]) -> dict[str, tuple[int, int]]:
        """Return each order's partition and offset. The lag would not do, because it counts transaction markers."""
        from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, TopicPartition

        settings = {"group.id": "audit", "enable.auto.commit": False, "enable.partition.eof": True}
        consumer = Consumer({**self.scenario.server.options, **settings, "fetch.wait.max.ms": 10})
        positions: dict[str, tuple[int, int]] = {}
        with _as_connection_error(), contextlib.closing(consumer):
            unread = set(consumer.list_topics(TOPIC, timeout=TIMEOUT_S).topics[TOPIC].partitions)
            consumer.assign([TopicPartition(TOPIC, number, OFFSET_BEGINNING) for number in unread])
            while unread:
                message: Any = consumer.poll(TIMEOUT_S)
                if message is None or (message.error() and message.error().code() != KafkaError._PARTITION_EOF):
                    raise ConnectionError(f"`{TOPIC}` could not be read to its end")
                if message.error():
                    unread.discard(message.partition())
                    continue
                for order in re.findall(rb"order-\d+", message.value() or b""):
                    positions.setdefault(order.decode(), (message.partition(), message.offset()))
        for order in sorted(orders):
            if order not in positions:
                raise Breach(f"{order} was billed, but a `read_committed` consumer does not find it in `{TOPIC}`.")
        return {order: positions[order] for order in sorted(orders)}

    def _committed(self, group: str) -> dict[int, int]:
        from confluent_kafka import ConsumerGroupTopicPartitions

        with _as_connection_error():
            request = [ConsumerGroupTopicPartitions(group)]
            response = self._admin.list_consumer_group_offsets(request, request_timeout=TIMEOUT_S)[group].result()
        return {each.partition: each.offset for each in response.topic_partitions or () if each.topic == TOPIC}


def require_one_group(samples: Sequence[Sequence[Member]]) -> str:
    """Return the billing consumers' group, or raise `Instability` unless both, and only they, stayed in it."""
    present = samples[-1]
    # A repair may rename the group, to read the topic again.
    group = next((member.group for member in present if member.client in CONSUMERS), GROUP)
    for members in samples:
        for member in members:
            if member.group == group and member not in present:
                raise Instability(f"With no fault injected, {member.client} left the group `{group}`.")
    others = [member for member in present if member.group != group]
    listed = ", ".join(f"{member.client} in `{member.group}`" for member in present) or "none"
    if len(present) - len(others) != len(CONSUMERS) or any(member.client in CONSUMERS for member in others):
        raise Instability(f"The billing consumers were not the two members of one group. Kafka listed {listed}.")
    if not others:
        raise Instability(f"No group read the topic for `analytics`. Kafka listed {listed}.")
    return group


def uncommitted(group: str, positions: Mapping[str, tuple[int, int]], committed: Mapping[int, int]) -> str:
    """Describe a billed order that the group would read again after a restart, or return ""."""
    for order, (partition, offset) in positions.items():
        if committed.get(partition, -1) <= offset:
            return (
                f"the committed offset of `{group}` in partition {partition} was "
                f"{committed.get(partition, 'missing')}, although it had billed {order} at offset {offset}. "
                "A restart would bill that order again."
            )
    return ""


@contextlib.contextmanager
def _as_connection_error() -> Iterator[None]:
    from confluent_kafka import KafkaException

    try:
        yield
    except KafkaException as error:
        raise ConnectionError(str(error)) from None
