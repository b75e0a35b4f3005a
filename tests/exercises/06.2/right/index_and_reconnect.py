"""Persistent, mandatory and confirmed, one by one; after a break it connects anew and repeats the open order."""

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
    queued, channel, done = [], None, 0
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
            channel = None
            time.sleep(0.3)
    with suppress(AMQPError):
        channel.connection.close()
    return queued
