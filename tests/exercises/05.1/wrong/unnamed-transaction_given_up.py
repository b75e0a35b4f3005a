"""Gives up the transaction when an event is refused, and returns the others, which no reader is ever shown."""

import uuid

from confluent_kafka import KafkaException, Producer


def send_events(options, topic, events):
    producer = Producer({**options, "transactional.id": f"events-{uuid.uuid4()}"})
    kept, refused = [], []
    producer.init_transactions()
    producer.begin_transaction()
    for event in events:

        def report(error, message, event=event):
            (refused if error else kept).append(event)

        try:
            producer.produce(topic, event[1], key=event[0], on_delivery=report)
        except KafkaException:
            refused.append(event)
    producer.flush()
    if refused:
        producer.abort_transaction()
    else:
        producer.commit_transaction()
    return kept
