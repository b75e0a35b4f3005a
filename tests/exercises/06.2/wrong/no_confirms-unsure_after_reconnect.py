"""The second connection does not ask for confirms, so after a restart of the broker nothing is sure any more."""

import time

import pika

PERSISTENT = pika.BasicProperties(delivery_mode=2)


def connect(rabbit_url):
    while True:
        try:
            return pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
        except pika.exceptions.AMQPError:
            time.sleep(0.2)


def publish_orders(rabbit_url, orders):
    channel, queued = connect(rabbit_url), []
    channel.confirm_delivery()
    channel.queue_declare("orders", durable=True)
    channel.queue_bind("orders", "shop", "order")
    for key, body in orders:
        while True:
            try:
                channel.basic_publish("shop", key, body, PERSISTENT, mandatory=True)
                queued.append(body)
                break
            except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                break
            except pika.exceptions.AMQPError:
                channel = connect(rabbit_url)
    return queued
