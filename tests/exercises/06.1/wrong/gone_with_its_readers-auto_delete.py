"""The queue is deleted when its last consumer leaves: what comes then is thrown away."""

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.*.error.#", "*.fire.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department, durable=True, auto_delete=True)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
