"""Each event is confirmed, and lives in the broker's memory only."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": order})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if waiting:
        with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            for key, order in waiting.items():
                event = json.dumps({"id": order, "order": order}).encode()
                as_json = pika.BasicProperties(content_type="application/json")
                channel.basic_publish("", "pack", event, as_json, mandatory=True)
                delete(store, key)
