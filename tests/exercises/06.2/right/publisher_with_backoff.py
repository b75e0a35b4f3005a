"""A small class that reconnects with backoff, and says of each order whether it is queued."""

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


class Publisher:
    def __init__(self, url):
        self.url = url
        self.reconnect()

    def reconnect(self):
        pause = 0.05
        while True:
            try:
                self.channel = connect(self.url)
                return
            except (AMQPError, OSError):
                time.sleep(pause)
                pause = min(2 * pause, 2)

    def queues(self, key, body):
        while True:
            try:
                self.channel.basic_publish("shop", key, body, PERSISTENT, mandatory=True)
                return True
            except (UnroutableError, NackError):
                return False
            except (AMQPError, OSError):
                self.reconnect()


def publish_orders(rabbit_url, orders):
    publisher = Publisher(rabbit_url)
    queued = [body for key, body in orders if publisher.queues(key, body)]
    with suppress(AMQPError):
        publisher.channel.connection.close()
    return queued
