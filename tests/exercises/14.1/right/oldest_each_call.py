"""Keys of the outbox begin with the time; each call of the relay hands on only the oldest. pay asks again by itself a
few times."""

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
    keys = {f"orders/{order}": "paid", f"outbox/{time.time_ns():020}-{order}": json.dumps(order)}
    for tries_left in (2, 1, 0):
        try:
            write_new(store, keys)
            return
        except OSError:
            if not tries_left:
                raise
            time.sleep(0.1)


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if waiting:
        oldest = min(waiting)
        try:
            tell(broker, json.loads(waiting[oldest]))
        except (pika.exceptions.NackError, pika.exceptions.UnroutableError):
            return
        delete(store, oldest)
