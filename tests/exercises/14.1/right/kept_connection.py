"""The relay keeps its connection between calls, and makes a new one after a failure; what is refused waits on."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read

kept = {}


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    if broker not in kept:
        parameters = pika.URLParameters(broker)
        parameters.heartbeat = 0
        channel = pika.BlockingConnection(parameters).channel()
        channel.confirm_delivery()
        kept[broker] = channel
    for key, event in waiting.items():
        try:
            kept[broker].basic_publish("", "pack", event.encode(), pika.BasicProperties(delivery_mode=2), True)
        except (pika.exceptions.NackError, pika.exceptions.UnroutableError):
            continue
        except Exception:
            del kept[broker]
            raise
        delete(store, key)
