"""All events use the same key of the outbox: while one waits, write_new writes nothing for the next order, and pay
returns although no money was taken and nothing will be packed."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", "outbox/next": order})


def relay(store, broker):
    order = read(store, "outbox/")[0].get("outbox/next")
    if order is None:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        body = json.dumps({"id": order, "order": order})
        channel.basic_publish("", "pack", body, pika.BasicProperties(delivery_mode=2), mandatory=True)
    delete(store, "outbox/next")
