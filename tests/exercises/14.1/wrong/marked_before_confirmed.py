"""Publishes without confirms."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if waiting:
        with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
            channel = connection.channel()
            for key, order in waiting.items():
                message = json.dumps({"id": order, "order": order}).encode()
                channel.basic_publish("", "pack", message, pika.BasicProperties(delivery_mode=2))
                delete(store, key)
