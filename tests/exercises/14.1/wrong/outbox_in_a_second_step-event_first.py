"""The event is written before the payment, so that no payment can be forgotten; perhaps nobody pays."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"outbox/{order}": order})
    write_new(store, {f"orders/{order}": "paid"})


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
