"""Declares the queue without `durable`, which the broker refuses each time."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.queue_declare("pack")
        channel.confirm_delivery()
        lasting = pika.BasicProperties(delivery_mode=2)
        for key, order in waiting.items():
            event = json.dumps({"id": order, "order": order}).encode()
            channel.basic_publish("", "pack", event, lasting, mandatory=True)
            delete(store, key)
