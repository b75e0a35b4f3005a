"""Connects again after a connection that was closed, and not after one that broke."""

import time

import pika
from pika.exceptions import AMQPConnectionError, ConnectionClosed, NackError, UnroutableError


def connect(rabbit_url):
    while True:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
            channel.confirm_delivery()
            channel.queue_declare("orders", durable=True)
            channel.queue_bind("orders", "shop", "order")
            return channel
        except AMQPConnectionError:
            time.sleep(0.2)


def publish_orders(rabbit_url, orders):
    kept, channel = [], connect(rabbit_url)
    for key, body in orders:
        while True:
            try:
                channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                kept.append(body)
                break
            except (UnroutableError, NackError):
                break
            except ConnectionClosed:
                channel = connect(rabbit_url)
    return kept
