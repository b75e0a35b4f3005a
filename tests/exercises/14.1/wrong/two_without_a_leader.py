"""Both schedulers work all the time: the packers know the repeats."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, put, read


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
        publish(broker, {"id": order, "order": order})
        delete(store, key)


def lead(store, me, work):
    while True:
        put(store, "schedule", work())
