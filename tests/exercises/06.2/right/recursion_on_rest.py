"""When the connection breaks, it waits a second and calls itself with the orders that have no answer yet."""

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
    queued, answered = [], 0
    try:
        channel = connect(rabbit_url)
        for key, body in orders:
            with suppress(UnroutableError, NackError):
                channel.basic_publish("shop", key, body, PERSISTENT, mandatory=True)
                queued.append(body)
            answered += 1
    except (AMQPError, OSError):
        time.sleep(1)
        return queued + publish_orders(rabbit_url, orders[answered:])
    with suppress(AMQPError):
        channel.connection.close()
    return queued
