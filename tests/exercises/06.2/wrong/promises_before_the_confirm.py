"""Counted as queued, then published."""

import time

import pika


def publish_orders(rabbit_url, orders):
    queued, left = [], list(orders)
    while left:
        try:
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                while left:
                    key, order = left[0]
                    try:
                        del left[0]
                        queued.append(order)
                        channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), mandatory=True)
                    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                        queued.remove(order)
        except pika.exceptions.AMQPConnectionError:
            time.sleep(0.2)
    return queued
