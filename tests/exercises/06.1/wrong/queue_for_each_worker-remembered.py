"""The queue's name is drawn by the broker and remembered in a dictionary, which workers in other processes."""

PATTERNS = {"billing": ["*.payment.#"], "europe": ["eu.#"], "on-call": ["*.*.error.#", "*.fire.#"]}
queues = {}


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    if department not in queues:
        queues[department] = channel.queue_declare("").method.queue
        for pattern in PATTERNS[department]:
            channel.queue_bind(queues[department], "events", pattern)
    return queues[department]
