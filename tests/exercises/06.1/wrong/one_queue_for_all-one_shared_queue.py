"""All departments read one queue: they take each other's events."""

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.*.error.#", "*.fire.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare("inbox", durable=True)
    for pattern in PATTERNS[department]:
        channel.queue_bind("inbox", "events", pattern)
    return "inbox"
