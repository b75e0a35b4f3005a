"""pay hides a broken connection and returns: the customer thinks it is paid, and nothing will be packed."""

import json

import pika

from labsupport.lessons.l08_stores.etcd import delete, read
from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    try:
        write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})
    except OSError:
        pass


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
