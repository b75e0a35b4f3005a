"""A queue with copies, and a pause of five seconds before it connects again, as in the client's documentation."""

import time

import pika
from pika.exceptions import AMQPError, NackError, UnroutableError


def connect(rabbit_url):
    while True:
        try:
            channel = pika.BlockingConnection(pika.URLParameters(rabbit_url)).channel()
            channel.queue_declare("orders", durable=True, arguments={"x-queue-type": "quorum"})
            channel.queue_bind("orders", "shop", "order")
            channel.confirm_delivery()
            return channel
        except AMQPError:
            time.sleep(5)


def publish_orders(rabbit_url, orders):
    channel, kept = connect(rabbit_url), []
    for key, body in orders:
        while True:
            try:
                channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                kept.append(body)
                break
            except (UnroutableError, NackError):
                break
            except AMQPError:
                time.sleep(5)
                channel = connect(rabbit_url)
    return kept
