"""Takes an order off a deque only when the broker has said yes or no; an outer loop makes the connections."""

import time
from collections import deque

import pika


def publish_orders(rabbit_url, orders):
    todo, queued = deque(orders), []
    persistent = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)
    while True:
        try:
            with pika.BlockingConnection(pika.URLParameters(rabbit_url)) as connection:
                channel = connection.channel()
                channel.confirm_delivery()
                channel.queue_declare("orders", durable=True)
                channel.queue_bind("orders", "shop", "order")
                while todo:
                    key, body = todo[0]
                    try:
                        channel.basic_publish("shop", key, body, persistent, mandatory=True)
                        queued.append(body)
                    except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                        pass
                    todo.popleft()
            return queued
        except (pika.exceptions.AMQPError, OSError):
            time.sleep(0.5)
