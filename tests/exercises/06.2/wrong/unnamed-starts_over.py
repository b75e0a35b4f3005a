"""After a break it begins with the first order again, and returns some orders twice, as if two had been alike."""

import time

import pika


def publish_orders(rabbit_url, orders):
    queued = []
    while True:
        try:
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                for key, order in orders:
                    try:
                        channel.basic_publish("shop", key, order, pika.BasicProperties(delivery_mode=2), mandatory=True)
                        queued.append(order)
                    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                        pass
                return queued
        except pika.exceptions.AMQPConnectionError:
            time.sleep(0.2)
