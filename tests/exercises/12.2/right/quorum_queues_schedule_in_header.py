"""Waits in quorum queues that dead-letter at least once; each copy carries the list of the delays that it still has
before it."""

import json

import pika


def retrying_worker(rabbit_url, queue, delays_ms, handle):
    with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
        channel = connection.channel()
        for delay in sorted(set(delays_ms)):
            channel.queue_declare(
                f"{queue}.pause-{delay}",
                durable=True,
                arguments={
                    "x-queue-type": "quorum",
                    "x-message-ttl": delay,
                    "x-dead-letter-exchange": "",
                    "x-dead-letter-routing-key": queue,
                    "x-dead-letter-strategy": "at-least-once",
                    "x-overflow": "reject-publish",
                },
            )
        channel.confirm_delivery()
        channel.basic_qos(prefetch_count=4)
        for method, properties, body in channel.consume(queue):
            headers = dict(properties.headers or {})
            try:
                handle(body, properties)
            except Exception:
                ahead = json.loads(headers["delays-ahead"]) if "delays-ahead" in headers else list(delays_ms)
                target = f"{queue}.pause-{ahead.pop(0)}" if ahead else f"{queue}.dead"
                properties.headers = {**headers, "delays-ahead": json.dumps(ahead)}
                properties.expiration = None
                channel.basic_publish("", target, body, properties, mandatory=True)
            channel.basic_ack(method.delivery_tag)
