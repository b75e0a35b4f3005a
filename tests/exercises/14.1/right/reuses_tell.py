"""The outbox holds only the order's name in a key; the relay uses the lesson's tell, and leaves what fails for the
next call."""

import json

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
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": "waits"})


def relay(store, broker):
    for key in read(store, "outbox/")[0]:
        try:
            tell(broker, key.removeprefix("outbox/"))
        except pika.exceptions.AMQPError:
            return
        delete(store, key)
