"""Requirement 2. forward() increments the counter in place and is repeated when the publish is returned. If the
delay queue is deleted during the publish, the message skips a delay and gets one attempt fewer.
"""

import copy

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
    channel.confirm_delivery()
    channel.basic_qos(prefetch_count=1)
    counter = f"{queue}.failures"

    def declare(delay):
        name = f"{queue}.wait.{delay}"
        channel.queue_declare(
            name,
            durable=True,
            arguments={"x-message-ttl": delay, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue},
        )
        return name

    def forward(body, properties):
        headers = properties.headers or {}
        failures = headers.get(counter, 0)
        properties.headers = {**headers, counter: failures + 1}
        properties.expiration = None
        target = declare(delays_ms[failures]) if failures < len(delays_ms) else f"{queue}.dead"
        channel.basic_publish("", target, body, properties, mandatory=True)

    def on_message(channel, method, properties, body):
        try:
            handle(body, copy.deepcopy(properties))
        except Exception:
            while True:
                try:
                    forward(body, properties)
                    break
                except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                    channel.connection.sleep(0.05)
        channel.basic_ack(method.delivery_tag)

    for delay in delays_ms:
        declare(delay)
    channel.basic_consume(queue, on_message)
    channel.start_consuming()
