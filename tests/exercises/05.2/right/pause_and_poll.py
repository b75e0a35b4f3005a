"""Keeps the six seconds: a thread applies the job while the paused consumer goes on polling; then it commits."""

from collections import deque
from concurrent.futures import ThreadPoolExecutor, wait

from confluent_kafka import Consumer


def consume(options, topic, apply):
    consumer = Consumer({**options, "group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])
    pool, fetched = ThreadPoolExecutor(1), deque()

    def poll(seconds):
        message = consumer.poll(seconds)
        if message is not None and not message.error():
            fetched.append(message)

    while True:
        if not fetched:
            poll(0.5)
            continue
        job = fetched.popleft()
        work = pool.submit(apply, job.value())
        if not wait([work], timeout=1).done:
            consumer.pause(consumer.assignment())
            while not work.done():
                poll(0.1)
            consumer.resume(consumer.assignment())
        work.result()
        consumer.commit(job, asynchronous=False)
