"""A queue that no exchange knows."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department)
    return department
