"""Works in a thread, and goes on polling its paused partition, so that its group knows that it lives."""

import threading

from confluent_kafka import Consumer, TopicPartition


def consume(options, topic, apply):
    settings = {"group.id": "ledger", "auto.offset.reset": "smallest", "enable.auto.commit": "false"}
    consumer = Consumer({**options, **settings})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1.0)
        if message is None or message.error():
            continue
        place = TopicPartition(topic, message.partition(), message.offset() + 1)
        work = threading.Thread(target=apply, args=(message.value(),), daemon=True)
        work.start()
        consumer.pause([place])
        while work.is_alive():
            consumer.poll(0.1)
        consumer.resume([place])
        consumer.commit(offsets=[place], asynchronous=False)
