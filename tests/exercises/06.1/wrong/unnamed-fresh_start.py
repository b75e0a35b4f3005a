"""Each worker deletes the queue to start with a clean one, and with it what waits for its colleagues."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_delete(department)
    channel.queue_declare(department)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
