"""Writes both in one step, whether the order is new or not."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.services.etcd_client import ask, coded, delete, read


def publish(broker, *messages, confirm=True):
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        if confirm:
            channel.confirm_delivery()
        for message in messages:
            channel.basic_publish("", "pack", json.dumps(message).encode(), pika.BasicProperties(delivery_mode=2))


def pay(store, broker, order):
    keys = {f"orders/{order}": "paid", f"outbox/{order}": order}
    puts = [{"request_put": {"key": coded(key), "value": coded(value)}} for key, value in keys.items()]
    ask(store, "kv/txn", success=puts)


def relay(store, broker):
    for key, order in read(store, "outbox/")[0].items():
        publish(broker, {"id": order, "order": order})
        delete(store, key)
