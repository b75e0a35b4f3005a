"""Has a lease, and asks whether it leads before it writes."""

import json
import time

import pika

from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import create, delete, get, grant, keep_alive, put, read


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
        lease = grant(store, 2)
        if create(store, "leader", me, lease):
            while keep_alive(store, lease):
                schedule = work()
                if get(store, "leader") == me:
                    put(store, "schedule", schedule)
        time.sleep(0.1)
