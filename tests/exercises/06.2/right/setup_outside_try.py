"""Retries connecting and publishing, and declares its queue between the two."""

import time

import pika


def connect(rabbit_url):
    while True:
        try:
            connection = pika.BlockingConnection(pika.URLParameters(rabbit_url))
            break
        except pika.exceptions.AMQPConnectionError:
            time.sleep(1)
    channel = connection.channel()
    channel.confirm_delivery()
    channel.queue_declare("orders", durable=True)
    channel.queue_bind("orders", "shop", "order")
    return channel


def publish_orders(rabbit_url, orders):
    queued = []
    channel = connect(rabbit_url)
    for key, body in orders:
        while True:
            try:
                channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                queued.append(body)
                break
            except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                break
            except pika.exceptions.AMQPConnectionError:
                channel = connect(rabbit_url)
    channel.connection.close()
    return queued
