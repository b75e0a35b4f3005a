"""pay tries three times before it raises; the outbox holds only marks, and the relay leaves whatever fails for its
next call."""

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
    for tries_left in (2, 1, 0):
        try:
            write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": "waiting"})
            return
        except OSError:
            if not tries_left:
                raise
            time.sleep(0.1)


def relay(store, broker):
    try:
        for key in read(store, "outbox/")[0]:
            tell(broker, key.removeprefix("outbox/"))
            delete(store, key)
    except (OSError, pika.exceptions.AMQPError):
        pass  # it is still in the outbox
