"""Every worker declares the queues and bindings of all departments, and returns the name of its own."""

BINDINGS = [("billing", "*.payment.#"), ("europe", "eu.#"), ("on-call", "*.*.error.#"), ("on-call", "*.fire.#")]


def subscribe(channel, department):
    channel.exchange_declare("events", "topic")
    for queue, pattern in BINDINGS:
        channel.queue_declare(queue, durable=True)
        channel.queue_bind(queue, "events", pattern)
    return department
