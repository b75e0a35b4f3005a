"""Names the event by the second, so that the relay sends the oldest first. Two orders in one second have the same
key: write_new refuses the later one, and nobody looks at its answer. The customer is told that all is well;
breaks 'when pay returns, it has taken the money'."""

import json
import time

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{time.time():.0f}": order})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, order in waiting.items():
            event = json.dumps({"id": order, "order": order}).encode()
            channel.basic_publish("", "pack", event, pika.BasicProperties(delivery_mode=2), mandatory=True)
            delete(store, key)
