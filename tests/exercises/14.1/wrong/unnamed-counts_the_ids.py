"""Numbers the events of each call from 0: a later order gets an id that the packer has seen before, is taken for a
repeat, and is never packed."""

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
        for number, (key, order) in enumerate(sorted(events.items())):
            event = {"id": number, "order": order}
            channel.basic_publish("", "pack", json.dumps(event), pika.BasicProperties(delivery_mode=2), mandatory=True)
            delete(store, key)
