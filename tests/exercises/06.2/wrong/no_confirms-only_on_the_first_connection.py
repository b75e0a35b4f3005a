"""Asks for confirms on the first connection only."""

import time

import pika
from pika.exceptions import AMQPError, NackError, UnroutableError


def open_channel(rabbit_url):
    while True:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
            channel.queue_declare("orders", durable=True)
            channel.queue_bind("orders", "shop", "order")
            return channel
        except AMQPError:
            time.sleep(0.5)


def publish_orders(rabbit_url, orders):
    channel = open_channel(rabbit_url)
    channel.confirm_delivery()
    queued, position = [], 0
    while position < len(orders):
        key, body = orders[position]
        try:
            channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
            queued.append(body)
        except (UnroutableError, NackError):
            pass
        except AMQPError:
            channel = open_channel(rabbit_url)
            continue
        position += 1
    channel.connection.close()
    return queued
