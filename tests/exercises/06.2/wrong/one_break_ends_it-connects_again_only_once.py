"""Connects again at once, and only once: while the broker is still away, that fails, and is the end."""

import pika


def connect(url):
    channel = pika.BlockingConnection(pika.URLParameters(url)).channel()
    channel.confirm_delivery()
    channel.queue_declare("orders", durable=True)
    channel.queue_bind("orders", "shop", "order")
    return channel


def is_queued(channel, key, body):
    try:
        channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
        return True
    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
        return False


def publish_orders(rabbit_url, orders):
    channel, queued = connect(rabbit_url), []
    for key, body in orders:
        try:
            taken = is_queued(channel, key, body)
        except pika.exceptions.AMQPConnectionError:
            channel = connect(rabbit_url)
            taken = is_queued(channel, key, body)
        if taken:
            queued.append(body)
    return queued
