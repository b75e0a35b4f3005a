"""All events have the same key: while one waits, pay writes nothing for the next order and returns, and that is never
packed."""

import json

import pika

from labsupport.lessons.l08_stores.etcd import delete, read
from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid", "outbox/event": event})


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
