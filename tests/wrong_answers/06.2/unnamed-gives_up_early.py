"""Tries three times within a second, and then returns what it has: orders are missing if the broker is away longer."""

import time
from contextlib import suppress

import pika
from pika.exceptions import AMQPError, NackError, UnroutableError

PERSISTENT = pika.BasicProperties(delivery_mode=2)


def connect(rabbit_url):
    channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
    channel.queue_declare("orders", durable=True)
    channel.queue_bind("orders", "shop", "order")
    channel.confirm_delivery()
    return channel


def publish_orders(rabbit_url, orders):
    queued, channel, done, failures = [], None, 0, 0
    while channel is None or done < len(orders):
        try:
            if channel is None:
                channel = connect(rabbit_url)
                continue
            key, body = orders[done]
            channel.basic_publish("shop", key, body, PERSISTENT, mandatory=True)
            queued.append(body)
            done += 1
        except (UnroutableError, NackError):
            done += 1
        except (AMQPError, OSError):
            failures += 1
            if failures > 3:
                return queued
            channel = None
            time.sleep(0.3)
    with suppress(AMQPError):
        channel.connection.close()
    return queued
