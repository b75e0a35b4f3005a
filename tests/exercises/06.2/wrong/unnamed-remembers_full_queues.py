"""A key that was refused once is never tried again, although there may be room by then."""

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
    kept, hopeless, channel = [], set(), connect(rabbit_url)
    for key, body in orders:
        while key not in hopeless:
            try:
                channel.basic_publish("shop", key, body, pika.BasicProperties(delivery_mode=2), mandatory=True)
                kept.append(body)
                break
            except (pika.exceptions.UnroutableError, pika.exceptions.NackError):
                hopeless.add(key)
            except pika.exceptions.AMQPError:
                channel = connect(rabbit_url)
    return kept
