"""Tries a refused order ten times, with a pause after each, as a full queue may have room in a moment."""

import time

import pika
from pika.exceptions import AMQPError, NackError, UnroutableError


def connect(rabbit_url):
    while True:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
            channel.confirm_delivery()
            channel.queue_declare("orders", durable=True)
            channel.queue_bind("orders", "shop", "order")
            return channel
        except AMQPError:
            time.sleep(0.2)


def publish_orders(rabbit_url, orders):
    channel, queued = connect(rabbit_url), []
    for key, body in orders:
        refused = 0
        while refused < 10:
            try:
                channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                queued.append(body)
                break
            except UnroutableError:
                break
            except NackError:
                refused += 1
                time.sleep(0.5)
            except AMQPError:
                channel = connect(rabbit_url)
    return queued
