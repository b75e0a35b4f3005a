"""After a break it sends the orders whose bodies are not queued yet: the twin of one that is queued is left out."""

import time

import pika
from pika.exceptions import AMQPError, NackError, UnroutableError


def publish_orders(rabbit_url, orders):
    queued = []
    while True:
        try:
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                for key, body in [order for order in orders if order[1] not in queued]:
                    try:
                        channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                        queued.append(body)
                    except (UnroutableError, NackError):
                        pass
            return queued
        except AMQPError:
            time.sleep(0.2)
