"""The relay keeps its connection between calls, and opens a new one after it has broken."""

import contextlib
import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read

CHANNELS = {}


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})


def channel_to(broker):
    if broker not in CHANNELS:
        channel = pika.BlockingConnection(pika.URLParameters(broker)).channel()
        channel.confirm_delivery()
        CHANNELS[broker] = channel
    return CHANNELS[broker]


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    lasting = pika.BasicProperties(delivery_mode=2)
    try:
        channel = channel_to(broker)
        channel.connection.process_data_events(0)  # heartbeats
        for key, event in waiting.items():
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
            delete(store, key)
    except pika.exceptions.AMQPError:  # what is left waits for the next call
        broken = CHANNELS.pop(broker, None)
        if broken is not None:
            with contextlib.suppress(pika.exceptions.AMQPError):
                broken.connection.close()
