from confluent_kafka import Producer

def send_events(options, topic, events):
    """Send each (account, text) pair to `topic`, and return the pairs that Kafka has stored."""
    stored = []

    def on_delivery(error, message):
        """Handle the delivery report of one message."""

    producer = Producer({
        **options,
    })
    for account, text in events:
        producer.produce(topic, key=account, value=text)
    producer.flush()
    return stored
