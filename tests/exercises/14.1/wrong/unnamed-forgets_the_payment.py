"""Clears up the order's key together with the event: a customer who asks again later is charged a second time (and the
order's payment is gone)."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    events = read(store, "outbox/")[0]
    if not events:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, order in events.items():
            body = json.dumps({"id": order, "order": order})
            channel.basic_publish("", "pack", body, pika.BasicProperties(delivery_mode=2), mandatory=True)
            delete(store, key)
            delete(store, f"orders/{order}")  # done with it
