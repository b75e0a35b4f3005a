"""Keeps the orders by their bodies: of two that are alike, one is never sent."""

import time

import pika


def publish_orders(rabbit_url, orders):
    queued, left = [], {order: key for key, order in orders}
    while left:
        try:
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                while left:
                    order, key = next(iter(left.items()))
                    try:
                        channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), True)
                        queued.append(order)
                    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                        pass
                    del left[order]
        except pika.exceptions.AMQPConnectionError:
            time.sleep(0.2)
    return queued
