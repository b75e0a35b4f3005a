"""Tries to connect three times within a second, and returns what it has."""

import time

import pika
from pika.exceptions import AMQPError, NackError, UnroutableError

TRIES = 3


def publish_orders(rabbit_url, orders):
    rest, safe = list(orders), []
    failures = 0
    while failures < TRIES:
        try:
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                channel.confirm_delivery()
                failures = 0
                while rest:
                    key, body = rest[0]
                    try:
                        channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                        safe.append(body)
                    except (UnroutableError, NackError):
                        pass
                    del rest[0]
            break
        except AMQPError:
            failures += 1
            time.sleep(0.3)
    return safe
