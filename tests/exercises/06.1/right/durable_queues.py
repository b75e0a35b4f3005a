"""Durable all through, and declared once more by each worker."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic", durable=True)
    channel.queue_declare(department, durable=True)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
