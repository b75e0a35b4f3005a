"""Each worker gets a durable queue of its own: a department with two workers gets each event twice."""

import uuid

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.*.error.#", "*.fire.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    queue = f"{department}-{uuid.uuid4().hex}"
    channel.queue_declare(queue, durable=True)
    for pattern in PATTERNS[department]:
        channel.queue_bind(queue, "events", pattern)
    return queue
