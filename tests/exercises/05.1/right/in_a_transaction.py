"""All events of a call, or none."""

import uuid

from confluent_kafka import KafkaException, Producer


def send_events(options, topic, events):
    producer = Producer({**options, "transactional.id": str(uuid.uuid4())})
    producer.init_transactions()
    producer.begin_transaction()
    for account, text in events:
        producer.produce(topic, text, account)
    try:
        producer.commit_transaction()
    except KafkaException:
        producer.abort_transaction()
        return []
    return events
