"""Takes the key for the name of a queue, and sends to that."""

import time

import pika


def connect(rabbit_url):
    while True:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
            channel.confirm_delivery()
            channel.queue_declare("orders", durable=True)
            channel.queue_bind("orders", "shop", "order")
            return channel
        except pika.exceptions.AMQPError:
            time.sleep(0.2)


def publish_orders(rabbit_url, orders):
    kept, channel = [], connect(rabbit_url)
    for key, body in orders:
        queue = "orders" if key == "order" else key
        while True:
            try:
                channel.basic_publish("", queue, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                kept.append(body)
                break
            except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                break
            except pika.exceptions.AMQPError:
                channel = connect(rabbit_url)
    return kept
