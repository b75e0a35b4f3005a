"""Errors are known by their last word."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["#.error", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
