import logging

from confluent_kafka import Consumer, KafkaError, KafkaException, Producer

class InvalidJob(Exception):
    """`apply` raises this exception for a job that can never succeed."""

def set_aside(options, message):
    """Store a message in the existing topic "<its topic>.dead", or raise an exception."""
    errors = []

    def on_delivery(error, _):
        errors.append(error)

    producer = Producer({**options, "acks": "all", "enable.idempotence": True})
    producer.produce(
        f"{message.topic()}.dead",
        key=message.key(),
        value=message.value(),
        headers=message.headers(),
        on_delivery=on_delivery,
    )
    producer.flush()
    if errors[0] is not None:
        raise KafkaException(errors[0])

def consume(options, topic, apply):
    """Call `apply` with the value of every message in `topic`, at least once. Never return.

    Any exception but InvalidJob ends the function without a commit, so run it under a supervisor.
    """
    consumer = Consumer({
        **options,
        "group.id": "ledger",
        "auto.offset.reset": "earliest",
        "enable.auto.commit": False,
        "isolation.level": "read_committed",
        "max.poll.interval.ms": 300_000,
    })
    consumer.subscribe([topic])
    try:
        while True:
            message = consumer.poll(timeout=1)
            if message is None:
                continue
            if message.error():
                # The consumer never recovers from this error, although its fatal() returns False.
                if message.error().code() == KafkaError._FATAL:
                    raise KafkaException(message.error())
                logging.warning("Polling failed: %s", message.error())
                continue
            try:
                apply(message.value())
            except InvalidJob:
                set_aside(options, message)
            try:
                consumer.commit(message, asynchronous=False)
            except KafkaException as error:
                # A rebalance or an outage can fail a commit. At worst, the job is redelivered.
                logging.warning("The commit failed: %s", error)
    finally:
        # To get here on SIGTERM too, install a signal handler that calls sys.exit().
        consumer.close()
