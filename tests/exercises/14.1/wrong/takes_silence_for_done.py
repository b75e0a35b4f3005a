"""pay swallows the store's errors and returns: the customer hears that all is well when the connection broke before
anything was written, and "returns when the order is sure to be packed" is broken."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    try:
        write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})
    except Exception as error:
        print(f"order {order}: {error!r}")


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
