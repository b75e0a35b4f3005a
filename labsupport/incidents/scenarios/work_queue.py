"""Describe the incident of lesson 12, in which workers take invoice jobs from a RabbitMQ queue."""

from __future__ import annotations

import contextlib
import json
import re
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from labsupport.incidents.backend import Order
from labsupport.incidents.scenario import TRIGGER_STEP, Cause, Fault, ProgramSpec, Scenario
from labsupport.services.rabbitmq import RabbitMQ

QUEUE = "invoices"
RETRY_QUEUE = "invoices.retry"
DEAD_QUEUE = "invoices.dead"
DEAD_LETTERS_TO = {QUEUE: DEAD_QUEUE, RETRY_QUEUE: QUEUE}
BAD_MESSAGES = 4  # This many messages fill the prefetch windows of both workers.
TRANSFER_EVERY = 3
TIMEOUT_S = 30
REPORT = "yearly-sales"

# The broker evaluates these in milliseconds, whereas rabbitmqctl takes seconds.
QUEUES = """
[{binary_to_list(element(4, amqqueue:get_name(Q))), amqqueue:is_durable(Q)} || Q <- rabbit_amqqueue:list(<<"/">>)]
"""
UNLIMITED_CONSUMERS = """
length([C || C <- rabbit_amqqueue:consumers_all(<<"/">>), proplists:get_value(prefetch_count, C) == 0])
"""

SETTINGS = '''\
"""The settings of both workers."""

import os

BROKER_URL = os.environ["BROKER_URL"] + "?heartbeat=0"
QUEUE = "invoices"
RETRY_QUEUE = "invoices.retry"
PREFETCH_COUNT = {prefetch}
ERROR_PAUSE_S = {error_pause_s}
'''

MISSING_ACK = Cause(
    name="missing acknowledgement",
    story="For a job without items, the worker returned before `basic_ack`. Each such job stayed unacknowledged, and "
    "once they filled both prefetch windows, the broker delivered nothing more.",
    evidence=(
        "The unacknowledged messages stayed at the sum of the workers' prefetch counts, while the ready ones grew.",
        "Both logs ended with `needs no invoice`, and then stayed silent. A poison message would keep logging errors.",
        "A restart redelivered the same jobs, and the workers stopped again.",
    ),
    repair="Acknowledge the job on that path too, and restart the workers. A higher prefetch count only delays the "
    "stall.",
    report="https://github.com/linagora/james-project/issues/5304",
)
DELAY_QUEUE = Cause(
    name="blocked delay queue",
    story="All retries share one delay queue, with a TTL on each message. One order was postponed by a day, and "
    "RabbitMQ expires only the message at the head of a queue, so every shorter delay waited behind it.",
    evidence=(
        "`invoices` was empty, and the waiting orders were in `invoices.retry`. No other cause leaves them there.",
        "The workers kept finishing every order that needed no retry.",
        "The oldest waiting order had been logged with a delay of 86400 s, and the others with 0.5 s.",
    ),
    repair="Take the first message from `invoices.retry` with `basic_get`, publish it to `invoices` with a confirm, "
    "and then acknowledge it. To prevent a recurrence, declare one delay queue for each delay.",
    report="https://github.com/livepeer/studio/pull/972",
)
PREFETCH = Cause(
    name="unlimited prefetch",
    story="One worker began a report that takes hours. Without a prefetch limit, the broker kept sending it every "
    "second job, and those jobs waited in that worker's buffer while the other worker was idle.",
    evidence=(
        "No message was ready, and the number of unacknowledged messages kept growing. With a prefetch limit, that "
        "number cannot exceed the limit times the number of workers.",
        "`list_channels` showed all of them on one channel, whose worker had logged the report and nothing since.",
        "The other worker finished every job that it received.",
    ),
    repair="Set `PREFETCH_COUNT` to 1, and restart the workers. With 2, one job still waits behind the report. In "
    "production, give long jobs their own queue, since a restart also makes them begin again.",
    report="https://github.com/StackStorm/st2/pull/517",
)
POISON = Cause(
    name="poison message",
    story="A few messages were not valid JSON. The workers rejected them with `requeue=True`, so they returned to the "
    "head of the queue, and occupied both workers forever.",
    evidence=(
        "Both workers logged the same error continuously. With a missing acknowledgement or a long job, a log goes "
        "silent.",
        "The ready messages grew although the workers were busy, and `invoices.dead` stayed empty.",
    ),
    repair="Reject a job that cannot be parsed with `requeue=False`, so that it moves to `invoices.dead`, and restart "
    "the workers.",
    report="https://github.com/rabbitmq/rabbitmq-server/issues/1020",
)


class WorkQueue(Scenario):
    """A work queue with two workers, a delay queue and a dead-letter queue."""

    lesson = "12"
    description = (
        "The web shop publishes a job for each order to the queue `invoices`, and two workers complete the orders. A "
        "job whose payment has not cleared waits in `invoices.retry`, and is safe to try again at any time. Rejected "
        "messages go to `invoices.dead`. The queue also carries a few other jobs."
    )
    requirements = (
        "The broker holds every valid job until it is finished, as a confirmed, persistent message in a durable queue.",
        "While nothing fails, each order is completed once, and no valid job goes to `invoices.dead`.",
        "`invoices` and `invoices.retry` drain. The workers also take the other jobs, which may still be running.",
        "No order is lost if a worker crashes or the backend fails temporarily.",
    )
    tools = (
        "rabbitmqctl list_queues name messages_ready messages_unacknowledged consumers | expand -t 25\n"
        "rabbitmqctl list_channels name messages_unacknowledged\n"
        "# Channels are listed by port, and one of them is the web shop's.\n"
        "# To inspect or move a message, connect pika to outage.server.url in a cell, and use basic_get."
    )
    programs = (ProgramSpec("worker-1", "worker.py"), ProgramSpec("worker-2", "worker.py"))
    causes = (MISSING_ACK, DELAY_QUEUE, PREFETCH, POISON)
    candidates = {  # noqa: RUF012
        MISSING_ACK.name: "The workers finish some jobs without acknowledging them.",
        DELAY_QUEUE.name: "Short delays wait behind a long one.",
        PREFETCH.name: "A busy worker holds jobs that another worker could process.",
        POISON.name: "Messages that always fail are redelivered forever.",
        "early acknowledgement": "Workers acknowledge jobs first, and lose them in a crash.",
        "unroutable messages": "The producer's routing key matches no queue.",
        "too few workers": "Jobs arrive faster than healthy workers can process them.",
    }
    faults = (Fault.CRASH, Fault.TEMPORARY_ERROR)
    loss_advice = (
        "The broker redelivers only unacknowledged jobs, so acknowledge a job after its order is complete. With "
        "`auto_ack=True`, a job counts as acknowledged as soon as the broker sends it."
    )
    tap: Any = None  # The workers connect through this `JobTap`.
    _channel: Any = None

    def new_server(self) -> RabbitMQ:
        return RabbitMQ()

    def set_up(self, folder: Path, state: Path, ports: Mapping[str, int]) -> None:
        from labsupport.incidents.job_tap import JobTap

        self.tap = JobTap(self.server.url)
        # The queues are declared only here, so that the learner can replace one with a queue of another type.
        with self._connect() as connection:
            channel = connection.channel()
            channel.queue_declare(DEAD_QUEUE, durable=True)
            for queue, target in DEAD_LETTERS_TO.items():
                arguments = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": target}
                channel.queue_declare(queue, durable=True, arguments=arguments)
        # No limit is harmless with a blocked delay queue, so the setting alone does not identify a cause.
        prefetch = 0 if self.cause in (PREFETCH, DELAY_QUEUE) else self.random.choice([1, 2])
        settings = SETTINGS.format(prefetch=prefetch, error_pause_s=self.random.choice([0.4, 0.5, 0.6]))
        (folder / "settings.py").write_text(settings, "utf-8")

    def variables(self) -> dict[str, str]:
        return {"BROKER_URL": self.tap.url}

    def tear_down(self) -> None:
        if self.tap is not None:
            self.tap.close()

    def order(self, number: int, step: int | None) -> Order:
        payment = "transfer" if number % TRANSFER_EVERY == 0 else "card"
        if self.cause is DELAY_QUEUE and number == TRIGGER_STEP:
            payment = "voucher"
        return {**super().order(number, step), "payment": payment}

    def submit(self, order: Order, number: int, step: int | None) -> None:
        bodies = []
        if self.cause is MISSING_ACK and step == TRIGGER_STEP:
            bodies = [json.dumps({"id": f"sample-{number}-{index}", "items": 0}) for index in range(BAD_MESSAGES)]
        if self.cause is POISON and number == TRIGGER_STEP:
            bodies = [f"<heartbeat sequence='{index}'/>" for index in range(BAD_MESSAGES)]
        if self.cause is PREFETCH and number == TRIGGER_STEP:
            bodies = [json.dumps({"id": REPORT, "kind": "report"})]
        for body in [*bodies, json.dumps(order)]:
            self._publish(body)

    def _connect(self) -> Any:
        import pika

        url = f"{self.server.url}?heartbeat=0&blocked_connection_timeout={TIMEOUT_S}&stack_timeout={TIMEOUT_S}"
        return pika.BlockingConnection(pika.URLParameters(url))

    def _publish(self, body: str) -> None:
        import pika

        if self._channel is None:
            self._channel = self._connect().channel()
            self._channel.confirm_delivery()
        properties = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)
        self._channel.basic_publish("", QUEUE, body, properties, mandatory=True)

    def disconnect(self) -> None:
        import pika

        if self._channel is not None:
            with contextlib.suppress(pika.exceptions.AMQPError, OSError):
                self._channel.connection.close()
        self._channel = None

    def dead_letters(self) -> int:
        import pika

        try:
            with self._connect() as connection:
                return int(connection.channel().queue_declare(DEAD_QUEUE, passive=True).method.message_count)
        except pika.exceptions.ChannelClosedByBroker:  # The learner has deleted the queue.
            return 0
        except pika.exceptions.AMQPError as error:
            raise ConnectionError(repr(error)) from None

    def queues(self) -> dict[str, bool]:
        """Return whether each of the broker's queues is durable, by name."""
        return {name: flag == "true" for name, flag in re.findall(r'"([^"]+)",\s*(true|false)', self._query(QUEUES))}

    def unlimited_consumers(self) -> int:
        """Return the number of consumers without a prefetch limit."""
        return int(self._query(UNLIMITED_CONSUMERS))

    def _query(self, expression: str) -> str:
        return self.server._ask(self.server.nodes[0], expression, TIMEOUT_S)

    def objection(self) -> str:
        for queue in sorted(self.queues().keys() & {QUEUE, RETRY_QUEUE}):
            held = sum(self.server.queue_depth(queue, TIMEOUT_S))
            running_reports = 1 if self.cause is PREFETCH and queue == QUEUE else 0
            if held > running_reports:
                return f"Every order is complete, but `{queue}` does not drain. Messages that stay in it: {held}."
        return ""
