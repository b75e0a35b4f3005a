"""The messages are not persistent: when the broker dies, confirmed events that wait in the queue are gone."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, event in waiting.items():
            channel.basic_publish("", "pack", event.encode(), mandatory=True)
            delete(store, key)
