"""Each order waits for its confirm; what is left is sent on the next connection."""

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
                        channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), mandatory=True)
                        queued.append(order)
                    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                        pass
                    del left[0]
        except pika.exceptions.AMQPConnectionError:
            time.sleep(0.2)
    return queued
