"""`pay` tries three times, and then returns as if all were well."""

import json
import time

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    for _ in range(3):
        try:
            write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})
            return
        except OSError:
            time.sleep(0.1)  # the store will be back soon


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if waiting:
        with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for key, order in waiting.items():
                event = json.dumps({"id": order, "order": order}).encode()
                channel.basic_publish("", "pack", event, pika.BasicProperties(delivery_mode=2), mandatory=True)
                delete(store, key)
