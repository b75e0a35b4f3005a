"""A queue with a name of its own, for each one who calls."""

import uuid

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    queue = channel.queue_declare(f"{department}-{uuid.uuid4()}", auto_delete=True).method.queue
    for pattern in PATTERNS[department]:
        channel.queue_bind(queue, "events", pattern)
    return queue
