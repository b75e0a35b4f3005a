"""Lets messages expire after two seconds, because an old alarm helps nobody. Breaks 'What comes while none of
them is there waits for the next one' when the next worker comes later than that."""

from pika.exchange_type import ExchangeType

BINDINGS = (
    ("billing", "*.payment.*.#"),
    ("europe", "eu.*.*.#"),
    ("on-call", "*.*.error.#"),
    ("on-call", "*.fire.*.#"),
)


def subscribe(channel, department):
    if department not in {name for name, _ in BINDINGS}:
        raise ValueError(f"no such department: {department}")
    queue = "events-for-" + department
    channel.exchange_declare("events", ExchangeType.topic, durable=True)
    channel.queue_declare(queue, durable=True, exclusive=False, auto_delete=False, arguments={"x-message-ttl": 2000})
    for name, pattern in BINDINGS:
        if name == department:
            channel.queue_bind(queue, "events", routing_key=pattern)
    return queue
