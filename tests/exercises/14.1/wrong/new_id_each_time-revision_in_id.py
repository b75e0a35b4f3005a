"""Makes the id from the order and the revision of the read: sent again after the store has changed, the event has a
new id and is packed twice."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps(order)})


def relay(store, broker):
    waiting, revision = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        lasting = pika.BasicProperties(delivery_mode=2)
        for key, value in waiting.items():
            order = json.loads(value)
            event = json.dumps({"id": f"{order}-{revision}", "order": order})
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
            delete(store, key)
