"""Sends idempotently, then reads the whole topic and returns those of its events that stand there."""

from confluent_kafka import OFFSET_BEGINNING, Consumer, KafkaError, Producer, TopicPartition


def send_events(options, topic, events):
    producer = Producer({**options, "enable.idempotence": True})
    for account, text in events:
        producer.produce(topic, text, key=account)
    producer.flush()

    reader = Consumer({**options, "group.id": "proof", "enable.auto.commit": False, "enable.partition.eof": True})
    reader.assign([TopicPartition(topic, number, OFFSET_BEGINNING) for number in range(3)])
    there, ended = set(), set()
    while len(ended) < 3:
        message = reader.poll(0.5)
        if message is None:
            continue
        if message.error() is None:
            there.add((message.key(), message.value()))
        elif message.error().code() == KafkaError._PARTITION_EOF:
            ended.add(message.partition())
    reader.close()
    return [(account, text) for account, text in events if (account.encode(), text.encode()) in there]
