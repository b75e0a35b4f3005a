"""When a customer asks again, pay writes a second event with its own id "to be sure": the order is packed twice."""

import json
import uuid

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    event = json.dumps({"id": uuid.uuid4().hex, "order": order})
    if not write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event}):
        write_new(store, {f"outbox/{order}": event})  # asked again: maybe nobody was told


def relay(store, broker):
    events = read(store, "outbox/")[0]
    if not events:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, event in events.items():
            channel.basic_publish("", "pack", event.encode(), pika.BasicProperties(delivery_mode=2), mandatory=True)
            delete(store, key)
