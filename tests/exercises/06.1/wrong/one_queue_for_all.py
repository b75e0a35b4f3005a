"""All departments read the queue `events`, and each event goes to one of them."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare("events")
    for pattern in PATTERNS[department]:
        channel.queue_bind("events", "events", pattern)
    return "events"
