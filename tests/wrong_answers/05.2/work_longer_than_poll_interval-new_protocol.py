"""Uses the new group protocol, and allows only ten seconds between polls."""

from confluent_kafka import Consumer


def consume(options, topic, apply):
    """Call `apply` with the value of every message in `topic`, at least once. Never return."""
    options = {k: v for k, v in options.items() if k not in ("session.timeout.ms", "heartbeat.interval.ms")}
    consumer = Consumer(
        {
            **options,
            "group.protocol": "consumer",
            "group.id": "ledger",
            "auto.offset.reset": "earliest",
            "enable.auto.commit": False,
            "max.poll.interval.ms": 10_000,
        }
    )
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(timeout=1)
        if message is None or message.error():
            continue
        apply(message.value())
        consumer.commit(message, asynchronous=False)
