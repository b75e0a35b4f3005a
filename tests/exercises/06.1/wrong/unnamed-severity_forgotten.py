"""On call only for fires."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
