"""Order and event are one write; the relay publishes each event with a confirm, and then deletes it."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        lasting = pika.BasicProperties(delivery_mode=2)
        for key, event in waiting.items():
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
            delete(store, key)
