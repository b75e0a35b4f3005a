"""One pattern for on-call's two wishes: it gets only fires that are errors."""

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.fire.error.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department, durable=True)
    for pattern in PATTERNS[department]:
        channel.queue_bind(department, "events", pattern)
    return department
