"""pay raises when the order is there already: a customer who asks again gets an error though no connection broke."""

import json

import pika

from labsupport.lessons.l08_stores.etcd import delete, read
from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    if not write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event}):
        raise ValueError(f"{order} is paid already")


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
