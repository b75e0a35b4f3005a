"""A thread polls during the work, to stay in the group, and throws away what it gets. Breaks "no job is left out":
those jobs are never applied, and the next commit covers them."""

import threading

from confluent_kafka import Consumer


def consume(options, topic, apply):
    consumer = Consumer({**options, "group.id": "ledger", "auto.offset.reset": "earliest", "enable.auto.commit": False})
    consumer.subscribe([topic])
    while True:
        message = consumer.poll(1)
        if message is None or message.error():
            continue
        done = threading.Event()

        def stay_alive():
            while not done.wait(1):
                consumer.poll(0)

        helper = threading.Thread(target=stay_alive)
        helper.start()
        apply(message.value())
        done.set()
        helper.join()
        consumer.commit(message, asynchronous=False)
