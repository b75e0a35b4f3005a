"""Opens a connection for each order, and repeats the whole step until the broker has said yes or no."""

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


def patiently(rabbit_url, step):
    while True:
        channel = None
        try:
            channel = connect(rabbit_url)
            step(channel)
            return True
        except (UnroutableError, NackError):
            return False
        except (AMQPError, OSError):
            time.sleep(0.25)
        finally:
            if channel is not None:
                with suppress(AMQPError, OSError):
                    channel.connection.close()


def publish_orders(rabbit_url, orders):
    patiently(rabbit_url, lambda channel: None)
    return [
        body
        for key, body in orders
        if patiently(rabbit_url, lambda channel: channel.basic_publish("shop", key, body, PERSISTENT, True))
    ]
