"""auto_delete: when a department's only worker stops reading for a moment, the queue and all that waits in."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department, auto_delete=True)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
