"""The event gets a random id when it is paid, and keeps it; the relay publishes all that waits, then deletes those
events."""

import json
import uuid

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    event = {"id": uuid.uuid4().hex, "order": order}
    write_new(store, {f"outbox/{event['id']}": json.dumps(event), f"orders/{order}": "paid"})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    properties = pika.BasicProperties(delivery_mode=2, content_type="application/json")
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for event in waiting.values():
            channel.basic_publish("", "pack", event.encode(), properties, mandatory=True)
    for key in waiting:
        delete(store, key)
