"""The patterns lead to a fanout exchange of the department, to which its one queue is bound."""

PATTERNS = {
    "billing": ["*.payment.#"],
    "europe": ["eu.#"],
    "on-call": ["*.*.error.#", "*.fire.#"],
}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    channel.queue_declare(department, durable=True)
    channel.exchange_declare(f"to-{department}", "fanout")
    channel.queue_bind(department, f"to-{department}", "")
    for pattern in PATTERNS[department]:
        channel.exchange_bind(destination=f"to-{department}", source="events", routing_key=pattern)
    return department
