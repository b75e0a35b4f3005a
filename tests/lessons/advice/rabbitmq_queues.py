"""Declare queues as lesson 06 prints them, and inspect them as an operator does."""

import re
from unittest.mock import Mock

import pika

from tests.lessons.copied import cell
from tests.support.waiting import until

PERSISTENT = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)
QUORUM = {"x-queue-type": "quorum"}
DELIVERIES = 21  # By default, a quorum queue delivers a message once and redelivers it 20 times.


def connect(url):
    """Open a connection for a test's own use, which may be idle for a long time."""
    return pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0"))


def advised_arguments(queue):
    """Return the arguments of `queue` and of its dead-letter queue, by name, from the lesson's snippet."""
    (snippet,) = re.findall(r"```python\n(.*?)```", cell("06", "queues-after"), flags=re.DOTALL)
    channel = Mock()
    exec(snippet.replace("jobs", queue), {"channel": channel})
    return {call.args[0]: call.kwargs["arguments"] for call in channel.queue_declare.call_args_list}


def declare(channel, arguments_by_queue):
    for queue, arguments in arguments_by_queue.items():
        channel.queue_declare(queue, durable=True, arguments=arguments)


def count(broker, queue):
    """Return the number of messages in a queue, whether they are waiting or unacknowledged."""
    return sum(broker.queue_depth(queue, timeout_s=60))


def inspect(broker, queue, times):
    """Fetch a queue's first message repeatedly, without ever acknowledging it."""
    with connect(broker.url) as connection:
        for _ in range(times):
            with connection.channel() as channel:
                until(lambda channel=channel: channel.basic_get(queue)[0], f"a message in {queue}")
