"""Tidies up with x-expires: a minute after the last worker has left, the queue and its events are gone."""

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.*.error.#", "*.fire.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department, durable=True, arguments={"x-expires": 60_000})
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
