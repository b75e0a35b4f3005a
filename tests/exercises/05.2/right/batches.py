"""Fetches many jobs at a time, and commits after each of them the offset of the next one."""

from confluent_kafka import Consumer, KafkaException, TopicPartition


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": False}
    consumer = Consumer({**options, **settings, "max.poll.interval.ms": 3_600_000})
    consumer.subscribe([topic])
    while True:
        for job in consumer.consume(100, timeout=0.5):
            if job.error():
                continue
            apply(job.value())
            try:
                consumer.commit(offsets=[TopicPartition(topic, job.partition(), job.offset() + 1)], asynchronous=False)
            except KafkaException as error:
                print(error)
