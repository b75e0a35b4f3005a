"""After publishing it reads the outbox again and deletes all that is in it: an order that was paid meanwhile is struck
off unsent, and never packed."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def clear(store, prefix):
    for key in read(store, prefix)[0]:
        delete(store, key)


def relay(store, broker):
    events = read(store, "outbox/")[0]
    if not events:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for order in events.values():
            body = json.dumps({"id": order, "order": order})
            channel.basic_publish("", "pack", body, pika.BasicProperties(delivery_mode=2), mandatory=True)
    clear(store, "outbox/")
