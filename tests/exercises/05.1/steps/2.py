from confluent_kafka import Producer

def send_events(options, topic, events):
    """Send each (account, text) pair to `topic`, and return the pairs that Kafka has stored."""
    stored = []

    def on_delivery(error, message):
        """Handle the delivery report of one message."""
        if error is None:
            stored.append((message.key().decode(), message.value().decode()))

    producer = Producer({
        **options,
        "acks": "all",
    })
    for account, text in events:
        producer.produce(topic, key=account, value=text, on_delivery=on_delivery)
    producer.flush()
    return stored
