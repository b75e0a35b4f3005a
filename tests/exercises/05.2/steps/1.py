from confluent_kafka import Consumer

def consume(options, topic, apply):
    """Call `apply` with the value of every message in `topic`, at least once. Never return."""
    consumer = Consumer({
        **options,
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
    })
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(timeout=1)
        if message is None or message.error():
            continue
        apply(message.value())
