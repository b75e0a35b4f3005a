"""Takes the revision of its read as part of the id; it has changed when the event is sent again, so the order is
packed twice."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})


def relay(store, broker):
    waiting, revision = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        lasting = pika.BasicProperties(delivery_mode=2)
        for key, event in waiting.items():
            event = json.dumps({**json.loads(event), "id": f"{key}@{revision}"})
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
            delete(store, key)
