"""Empties the queue when a worker comes: what has waited for it is thrown away."""

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.*.error.#", "*.fire.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department, durable=True)
    channel.queue_purge(department)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
