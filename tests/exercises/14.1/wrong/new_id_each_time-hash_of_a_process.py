"""The id is Python's hash of the order, which is another one in each process: if the next leader sends an event
again, the packer does not know its id and packs twice."""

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
            event = {"id": hash(order), "order": order}
            channel.basic_publish("", "pack", json.dumps(event), pika.BasicProperties(delivery_mode=2), mandatory=True)
            delete(store, key)
