"""Keeps a list of what is queued, and does not return it."""

import time

import pika


def publish_orders(rabbit_url, orders):
    queued, left = [], list(orders)
    while left:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
            channel.confirm_delivery()
            channel.queue_declare("orders", durable=True)
            channel.queue_bind("orders", "shop", "order")
            while left:
                key, body = left[0]
                try:
                    channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                    queued.append(body)
                except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                    pass
                left.pop(0)
        except pika.exceptions.AMQPConnectionError:
            time.sleep(0.2)
