"""Each event is a transaction of its own: what cannot be committed is given up, and readers never see it."""

import uuid

from confluent_kafka import KafkaException, Producer


def commit(producer):
    while True:
        try:
            producer.commit_transaction()
            return True
        except KafkaException as problem:
            error = problem.args[0]
            if error.txn_requires_abort():
                break
            if not error.retriable():
                raise
    while True:
        try:
            producer.abort_transaction()
            return False
        except KafkaException as problem:
            if not problem.args[0].retriable():
                raise


def send_events(options, topic, events):
    producer = Producer({**options, "transactional.id": f"events-{uuid.uuid4()}"})
    producer.init_transactions()
    kept = []
    for account, text in events:
        producer.begin_transaction()
        producer.produce(topic, text, account)
        if commit(producer):
            kept.append((account, text))
    return kept
