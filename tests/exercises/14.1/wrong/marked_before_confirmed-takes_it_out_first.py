"""Takes the event out of the outbox, then publishes it, so that it is never sent twice."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def publish(broker, *messages, confirm=True):
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        if confirm:
            channel.confirm_delivery()
        for message in messages:
            channel.basic_publish("", "pack", json.dumps(message).encode(), pika.BasicProperties(delivery_mode=2))


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    for key, order in read(store, "outbox/")[0].items():
        delete(store, key)
        publish(broker, {"id": order, "order": order})
