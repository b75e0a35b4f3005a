"""Tells the packers first, so that no paid order can be forgotten."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new


def publish(broker, *messages, confirm=True):
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        if confirm:
            channel.confirm_delivery()
        for message in messages:
            channel.basic_publish("", "pack", json.dumps(message).encode(), pika.BasicProperties(delivery_mode=2))


def pay(store, broker, order):
    publish(broker, {"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid"})


def relay(store, broker):
    pass
