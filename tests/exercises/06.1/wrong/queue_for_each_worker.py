"""A queue without a name, for each one who calls."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    queue = channel.queue_declare("", exclusive=True).method.queue
    for pattern in PATTERNS[department]:
        channel.queue_bind(queue, "events", pattern)
    return queue
