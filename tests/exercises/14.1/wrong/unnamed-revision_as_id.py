"""The id is the revision at which it has read the outbox: events that wait together have the same one, and the packer
takes all but the first for repeats."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    waiting, revision = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, order in waiting.items():
            event = json.dumps({"id": str(revision), "order": order}).encode()
            channel.basic_publish("", "pack", event, pika.BasicProperties(delivery_mode=2), mandatory=True)
            delete(store, key)
