"""Outbox keys begin with the time; each call of the relay hands on only the oldest, with the lesson's tell."""

import json
import time

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def tell(url, order):
    event = json.dumps({"id": order, "order": order}).encode()
    with pika.BlockingConnection(pika.URLParameters(url)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        lasting = pika.BasicProperties(delivery_mode=2)
        channel.basic_publish("", "pack", event, lasting, mandatory=True)


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{time.time_ns():020}-{order}": json.dumps(order)})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if waiting:
        oldest = min(waiting)
        tell(broker, json.loads(waiting[oldest]))
        delete(store, oldest)
