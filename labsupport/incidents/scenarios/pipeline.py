"""Describe the incident of lesson 05, in which a consumer group bills the orders in a Kafka topic."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from labsupport.incidents.backend import Order
from labsupport.incidents.scenario import (
    FAILOVER_S,
    SETTLE_S,
    TRIGGER_STEP,
    Cause,
    Fault,
    ProgramSpec,
    Scenario,
    write_address,
)
from labsupport.services.kafka import Kafka

TOPIC = "orders"
PARTITIONS = 3
LARGE_ORDER_ITEMS = 800
PARTNER_EVERY = 4
TIMEOUT_S = 10

SETTINGS = '''\
"""The settings of all programs."""

import addresses

TOPIC = "orders"
RETRY_DELAY_S = {retry_delay_s}
CONNECTION = {{"bootstrap.servers": addresses.KAFKA, "log_level": 0}}

CONSUMER = {{
    **CONNECTION,
    "group.id": "billing",
    "auto.offset.reset": "earliest",
    "enable.auto.commit": False,
    "isolation.level": "read_committed",
    "heartbeat.interval.ms": {heartbeat_ms},
    "session.timeout.ms": 2000,
    "max.poll.interval.ms": {max_poll_ms},
}}

ANALYTICS = {{
    "{analytics_key}": "analytics",
    "enable.auto.commit": True,
    "auto.commit.interval.ms": {auto_commit_ms},
}}

IMPORT_BATCH_SIZE = {batch_size}
IMPORTER = {{
    **CONNECTION,
    "transactional.id": "importer",
    "transaction.timeout.ms": 900_000,
    "linger.ms": {linger_ms},
}}
'''

SLOW_JOB = Cause(
    name="rebalance loop",
    story="A large order takes four seconds, which is longer than `max.poll.interval.ms`. Each consumer left the group "
    "while it billed that order, so its commit was rejected, and the next owner of the partition began again.",
    evidence=(
        "The consumers logged new assignments over and over. Every other cause leaves the group stable.",
        "The same offset was billed repeatedly, and each time its commit failed. A poison message is never billed.",
        "`poll` returned `_MAX_POLL_EXCEEDED`, which a crash or missed heartbeats would not cause.",
    ),
    repair="Raise `max.poll.interval.ms` well above the time for the largest order, and restart both consumers.",
    report="https://github.com/aio-libs/aiokafka/issues/848",
)
SHARED_GROUP = Cause(
    name="shared group id",
    story="The analytics program set no `group.id` of its own, so it inherited `billing`. It was assigned one "
    "partition, and committed the offsets of orders that were never billed.",
    evidence=(
        "Orders were waiting although the group's lag was about 0. A stuck or slow consumer leaves a growing lag.",
        "`--describe` listed a third member in the group `billing`, and `--list` showed no group for analytics.",
        "Only two of the three partitions were assigned to the billing consumers.",
    ),
    repair="Give analytics its own `group.id`. The skipped orders are still in the log, so stop the programs, rewind "
    "`billing` with `--reset-offsets --to-earliest --execute`, and restart them.",
    report="https://github.com/confluentinc/parallel-consumer/issues/96",
)
POISON = Cause(
    name="poison message",
    story="One message was truncated, so it was not valid JSON. The consumer retries every failure, and an offset "
    "cannot be committed past an unfinished message, so that message blocked its partition.",
    evidence=(
        "Only one partition's lag grew, and its committed offset never moved.",
        "Its consumer logged an error for the same offset again and again. An open transaction causes no errors.",
        "The assignments did not change, which rules out a rebalance loop.",
    ),
    repair="Commit past a message that cannot be parsed, preferably after saving it in another topic. An operator can "
    "also stop the group and move that partition's offset by exactly one. `--to-latest` would skip good orders.",
    report="https://github.com/PostHog/posthog/pull/91829",
)
OPEN_TRANSACTION = Cause(
    name="open transaction",
    story="The importer commits only when its batch is full, and the partner sends few orders. A `read_committed` "
    "consumer cannot read past the first message of an open transaction, so other producers' orders waited too.",
    evidence=(
        "The lag grew, but the consumers logged neither errors nor rebalances. They received nothing.",
        "The analytics group stopped at the same point, so the cause was in the topic and not in `billing`.",
        "The importer logged `sent` but never finished a batch.",
        "A consumer in a new group would have received the waiting orders with `isolation.level=read_uncommitted`.",
    ),
    repair="Commit whenever the importer has no more orders to send, or set `IMPORT_BATCH_SIZE` to 1, and restart it. "
    "`read_uncommitted` would bill orders whose transaction may still abort.",
    report="https://github.com/apache/flink-connector-kafka/pull/238",
)


class Pipeline(Scenario):
    """A topic with two producers and two consuming services."""

    lesson = "05"
    description = (
        "The web shop writes orders to the topic `orders`, which has three partitions, and `importer` adds those of a "
        "partner shop. `billing-1` and `billing-2` share the topic in the group `billing`, and complete the orders. "
        "`analytics` reads the topic for statistics. A message that is not an order may be skipped."
    )
    requirements = (
        "The two billing consumers share the topic in one group, and `analytics` keeps reading all of it.",
        "While nothing fails, both billing consumers stay in their group, and each order is billed once.",
        f"The group commits each billed order's offset within {SETTLE_S:g} s.",
        "A new `read_committed` consumer can read every billed order from the topic.",
        "No order is lost if a consumer crashes or the backend fails temporarily.",
    )
    tools = (
        "kafka-consumer-groups.sh --list\n"
        "kafka-consumer-groups.sh --describe --group billing\n"
        "kafka-console-consumer.sh --topic orders --partition 0 --offset 0 --max-messages 3"
    )
    programs = (
        ProgramSpec("billing-1", "billing.py", ready="assigned"),
        ProgramSpec("billing-2", "billing.py", ready="assigned"),
        ProgramSpec("analytics", "analytics.py", ready="assigned"),
        ProgramSpec("importer", "importer.py"),
    )
    causes = (SLOW_JOB, SHARED_GROUP, POISON, OPEN_TRANSACTION)
    candidates = {  # noqa: RUF012
        SLOW_JOB.name: "Consumers keep leaving the group before they can commit.",
        SHARED_GROUP.name: "Another service takes some of the group's partitions.",
        POISON.name: "A message that always fails blocks its partition.",
        OPEN_TRANSACTION.name: "Consumers wait for a transaction that does not end.",
        "hot partition": "One key receives more messages than a consumer can process.",
        "expired messages": "Retention deletes messages before the group reads them.",
        "unflushed producer": "Messages stay in a producer's buffer and never reach the broker.",
    }
    stall_s = 8.0
    faults = (Fault.MACHINE_FAILURE, Fault.TEMPORARY_ERROR)
    loss_advice = (
        "A partition's next owner starts at the committed offset, so commit an offset only after its order is "
        "complete. By default, automatic commits do not wait for that."
    )
    stall_advice = (
        "The group reassigns a failed consumer's partitions only after `session.timeout.ms`, so keep that timeout "
        f"within {FAILOVER_S:g} s."
    )
    _producer: Any = None

    def new_server(self) -> Kafka:
        return Kafka()

    def set_up(self, folder: Path, state: Path, ports: Mapping[str, int]) -> None:
        self.server.create_topic(TOPIC, PARTITIONS)
        choose = self.random.choice
        settings = SETTINGS.format(
            retry_delay_s=choose([0.5, 0.8, 1.0]),
            heartbeat_ms=choose([400, 500]),
            max_poll_ms=choose([2000, 2200, 2400]),
            analytics_key="client.id" if self.cause is SHARED_GROUP else "group.id",
            auto_commit_ms=choose([500, 800, 1000]),
            batch_size=choose([250, 400, 500]),
            linger_ms=choose([5, 10, 20]),
        )
        (folder / "settings.py").write_text(settings, "utf-8")
        write_address(folder, "KAFKA", self.server.bootstrap_servers)

    def order(self, number: int, step: int | None) -> Order:
        order = super().order(number, step)
        if self.cause is SLOW_JOB and step == TRIGGER_STEP:
            order["items"] = LARGE_ORDER_ITEMS
        if self.cause is OPEN_TRANSACTION and number > 0 and number % PARTNER_EVERY == 0:
            order["source"] = "partner"
        return order

    def submit(self, order: Order, number: int, step: int | None) -> None:
        if self.cause is POISON and number == TRIGGER_STEP:
            self._send(order["customer"], '{"id": "ord')
        if order["source"] == "web":
            self._send(order["customer"], json.dumps(order))

    def _send(self, key: str, value: str) -> None:
        from confluent_kafka import Producer

        if self._producer is None:
            timeouts = {"message.timeout.ms": 3000, "reconnect.backoff.max.ms": 500}
            self._producer = Producer({**self.server.options, **timeouts})
        errors: list[object] = []
        self._producer.produce(TOPIC, key=key, value=value, on_delivery=lambda error, _: errors.append(error))
        self._producer.flush(TIMEOUT_S)
        if errors != [None]:
            raise ConnectionError(f"Kafka did not acknowledge the order: {errors}")

    def disconnect(self) -> None:
        self._producer = None

    def dead_letters(self) -> int:
        return self._length(lambda topic: topic != TOPIC and not topic.startswith("__"), "READ_UNCOMMITTED")

    def _length(self, includes: Callable[[str], bool], isolation_level: str) -> int:
        """Return the sum of the end offsets of the topics that `includes` accepts."""
        from confluent_kafka import IsolationLevel, KafkaException, TopicPartition
        from confluent_kafka.admin import AdminClient, OffsetSpec

        admin = AdminClient(self.server.options)
        try:
            wanted = {
                TopicPartition(name, number): OffsetSpec.latest()
                for name, topic in admin.list_topics(timeout=TIMEOUT_S).topics.items()
                if includes(name)
                for number in topic.partitions
            }
            if not wanted:
                return 0
            level = IsolationLevel[isolation_level]
            responses = admin.list_offsets(wanted, isolation_level=level, request_timeout=TIMEOUT_S)
            return sum(response.result().offset for response in responses.values())
        except KafkaException as error:
            raise ConnectionError(str(error)) from None

    def objection(self) -> str:
        def is_orders(topic: str) -> bool:
            return topic == TOPIC

        if self._length(is_orders, "READ_UNCOMMITTED") <= self._length(is_orders, "READ_COMMITTED"):
            return ""
        return "Every order was billed, but a new consumer with default settings cannot reach the end of the topic."
