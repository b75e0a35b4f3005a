"""Connects again after a break, and goes on with the next order: the one that was on its way is never sent again."""

import time

import pika


def connect(url):
    while True:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
            channel.confirm_delivery()
            channel.queue_declare("orders", durable=True)
            channel.queue_bind("orders", "shop", "order")
            return channel
        except pika.exceptions.AMQPError:
            time.sleep(0.2)


def publish_orders(rabbit_url, orders):
    channel, queued = connect(rabbit_url), []
    for key, body in orders:
        try:
            channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
            queued.append(body)
        except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
            pass
        except pika.exceptions.AMQPError:
            channel = connect(rabbit_url)
    return queued
