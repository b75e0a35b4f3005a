"""Closes the connection before it strikes the event off, and takes that for a confirm. The broker has the message then,
in its memory."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def tell(url, order):
    event = json.dumps({"id": order, "order": order}).encode()
    with pika.BlockingConnection(pika.URLParameters(url)) as connection:
        channel = connection.channel()
        lasting = pika.BasicProperties(delivery_mode=2)
        channel.basic_publish("", "pack", event, lasting, mandatory=True)


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    for key, order in read(store, "outbox/")[0].items():
        tell(broker, order)
        delete(store, key)
