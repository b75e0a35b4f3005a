"""Inspect and control a Kafka topic and its consumer group from a check.

See https://kafka.apache.org/documentation/#theconsumer for offsets and groups.
"""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterable, Iterator
from typing import Any, NamedTuple

from confluent_kafka import (
    Consumer,
    ConsumerGroupState,
    ConsumerGroupTopicPartitions,
    IsolationLevel,
    KafkaError,
    KafkaException,
    Producer,
    TopicPartition,
)
from confluent_kafka.admin import AdminClient, OffsetSpec

from labsupport.checks.run import Run
from labsupport.checks.stage import LOOK_S, PATIENCE_S, SERVERS_S
from labsupport.observe.wiretap import Wiretap
from labsupport.services.kafka import Kafka
from labsupport.services.probes import kafka as wire_kafka

# A new idempotent producer asks for its producer ID before it is connected. It tries again after half a second, or as
# soon as it receives metadata, so frequent refreshes shorten its start. The second setting keeps its usual value, which
# would otherwise follow the first.
QUICK_PRODUCER_START = {"topic.metadata.refresh.interval.ms": 100, "metadata.max.age.ms": 900_000}


class LogRecord(NamedTuple):
    """One message in a topic."""

    partition: int
    key: str | None
    value: str


def _delete_groups(server: Kafka, admin: AdminClient, timeout_s: float) -> None:
    for group in admin.list_consumer_groups().result(timeout_s).valid:
        name = group.group_id
        # A killed consumer remains a member until its session expires, and only an empty group can be deleted.
        for member in admin.describe_consumer_groups([name])[name].result(timeout_s).members:
            wire_kafka.leave(server.port, name, member.member_id, timeout_s=timeout_s)
        admin.delete_consumer_groups([name])[name].result(timeout_s)


def delete_groups_and_topics(server: Kafka, timeout_s: float) -> None:
    """Delete all consumer groups and topics of a broker whose clients have exited, and wait until they are gone."""
    deadline = time.monotonic() + timeout_s
    with AdminClient(server.options) as admin:
        _delete_groups(server, admin, timeout_s)

        def topics() -> list[str]:
            return [name for name in admin.list_topics(timeout=timeout_s).topics if not name.startswith("__")]

        for name in topics():
            admin.delete_topics([name])[name].result(timeout_s)
        while topics():
            if time.monotonic() > deadline:
                raise TimeoutError(f"{server.title} did not delete its topics")
            time.sleep(LOOK_S)


class Topic:
    """The Kafka client with which a check inspects and fills one topic. Its traffic bypasses the wiretap proxy.

    Args:
        server: The broker, which is reserved for this check.
        name: The name of the topic.
        partitions: The number of partitions.
    """

    def __init__(self, server: Kafka, name: str, partitions: int) -> None:
        self.server = server
        self.name = name
        self.partitions = partitions
        self._admin = AdminClient(server.options)
        self._producer = Producer({**server.options, **QUICK_PRODUCER_START, "enable.idempotence": True})

    @classmethod
    @contextlib.contextmanager
    def of(cls, run: Run, partitions: int = 1, **settings: str) -> Iterator[Topic]:
        """Create a topic with a random name and the given settings, and yield a `Topic` object for it."""
        with run.lend(Kafka) as server:
            name = f"events-{run.random.randrange(16**4):04x}"
            server.create_topic(name, partitions, **settings)
            topic = cls(server, name, partitions)
            with topic._admin, topic._producer:  # Closing the clients releases their threads and pipes.
                yield topic

    def options(self, wire: Wiretap, who: str, process: str = "") -> dict[str, Any]:
        """Return the Kafka client settings with which a client connects through the wiretap. See `Wiretap.relay`."""
        url = wire.relay(self.server.url, who, process=process)
        return self.server.options | {"bootstrap.servers": url.rpartition("@")[2]}

    def publish(self, values: Iterable[tuple[str, str]]) -> list[int]:
        """Produce (key, value) pairs with the default partitioner. Return their offsets once they are acknowledged."""
        delivered: list[Any] = []
        for key, value in values:
            self._producer.produce(self.name, value, key, on_delivery=lambda _, message: delivered.append(message))
        self._producer.flush(SERVERS_S)
        return [message.offset() for message in delivered]

    def leave_a_gap(self) -> None:
        """Create a gap in the offsets by producing a message in a transaction that is then aborted."""
        with Producer({**self.server.options, "transactional.id": self.name}) as producer:
            producer.init_transactions(SERVERS_S)
            producer.begin_transaction()
            producer.produce(self.name, "given up")
            # Send the message before aborting. Otherwise, the abort would discard it before the broker gives it an
            # offset.
            producer.flush(SERVERS_S)
            producer.abort_transaction(SERVERS_S)

    def records(self) -> list[LogRecord]:
        """Return all committed records, ordered by partition and offset.

        A committed transaction becomes visible to consumers after a short delay, so this waits for open transactions.
        """
        # Limit the wait, because a transaction that its producer has abandoned stays open for a minute.
        deadline = time.monotonic() + PATIENCE_S
        while self._ends(IsolationLevel.READ_COMMITTED) != self._ends(IsolationLevel.READ_UNCOMMITTED):
            if time.monotonic() > deadline:
                break
            time.sleep(LOOK_S)
        settings = {"group.id": "check", "enable.auto.commit": False, "enable.partition.eof": True}
        reader = Consumer({**self.server.options, **settings, "fetch.wait.max.ms": 10})
        try:
            reader.assign([TopicPartition(self.name, number, 0) for number in range(self.partitions)])
            return sorted(self._read(reader), key=lambda record: record.partition)
        finally:
            reader.close()

    def _ends(self, readers: IsolationLevel) -> list[int]:
        """Return the end offset of each partition at an isolation level."""
        wanted = {TopicPartition(self.name, number): OffsetSpec.latest() for number in range(self.partitions)}
        found = self._admin.list_offsets(wanted, isolation_level=readers, request_timeout=SERVERS_S)
        return [found[partition].result(SERVERS_S).offset for partition in wanted]

    def _read(self, reader: Consumer) -> Iterator[LogRecord]:
        """Yield records until every partition has reported its end (EOF).

        Offsets can have gaps, so the number of records cannot be computed from them.
        """
        ends = 0
        while ends < self.partitions:
            message = reader.poll(SERVERS_S)
            if message is None:
                raise TimeoutError(f"{self.server.title} did not return the contents of the topic {self.name}")
            if error := message.error():
                ends += error.code() == KafkaError._PARTITION_EOF
                continue
            key = message.key()
            value = message.value() or b""
            name = None if key is None else key.decode(errors="replace")
            yield LogRecord(message.partition() or 0, name, value.decode(errors="replace"))

    # ---------------------------------------------------------------- the consumer group

    def wait_for_groups(self) -> None:
        """Wait until the group coordinator is available. Some clients give up if a new broker does not have one yet."""
        probe = Consumer({**self.server.options, "group.id": "check"})
        deadline = time.monotonic() + SERVERS_S
        while True:
            try:
                probe.committed([TopicPartition(self.name, 0)], SERVERS_S)
                return probe.close()
            except KafkaException:
                if time.monotonic() > deadline:
                    raise
                time.sleep(LOOK_S)

    def groups(self) -> list[str]:
        """Return the IDs of all consumer groups. They all belong to the learner's code, as the check joins none."""
        listed = self._admin.list_consumer_groups().result(SERVERS_S).valid
        return sorted(group.group_id for group in listed)

    @property
    def group(self) -> str:
        """Return the ID of the learner's consumer group, or "" if there is none yet."""
        return next(iter(self.groups()), "")

    @property
    def committed(self) -> int:
        """Return the group's committed offset for partition 0, or -1 if it has committed none."""
        if not (group := self.group):
            return -1
        wanted = ConsumerGroupTopicPartitions(group, [TopicPartition(self.name, 0)])
        (found,) = self._admin.list_consumer_group_offsets([wanted])[group].result(SERVERS_S).topic_partitions
        return max(found.offset, -1)

    @property
    def members(self) -> list[Any]:
        """Return the current members of the group."""
        group = self.group
        return self._described(group).members if group else []

    def is_settled(self) -> bool:
        """Return True unless the group is in the middle of a rebalance."""
        settled = (ConsumerGroupState.STABLE, ConsumerGroupState.EMPTY, ConsumerGroupState.DEAD)
        group = self.group
        return not group or self._described(group).state in settled

    def take_out(self) -> None:
        """Remove all members from the consumer group, to avoid waiting for a killed consumer's session to time out."""
        for member in self.members:
            wire_kafka.leave(self.server.port, self.group, member.member_id)

    def _forget_groups(self) -> None:
        """Delete all consumer groups with their committed offsets. Their consumers must have exited."""
        _delete_groups(self.server, self._admin, SERVERS_S)

    def _described(self, group: str) -> Any:
        return self._admin.describe_consumer_groups([group])[group].result(SERVERS_S)
