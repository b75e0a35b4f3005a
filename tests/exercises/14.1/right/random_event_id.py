"""pay draws the event's id and saves it with the order; the relay sends all with confirms, then deletes all that were
taken."""

import json
import uuid

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    event_id = uuid.uuid4().hex
    event = json.dumps({"id": event_id, "order": order})
    write_new(store, {f"orders/{order}": "paid", f"outbox/{event_id}": event})


def relay(store, broker):
    waiting, taken = read(store, "outbox/")[0], []
    if waiting:
        with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
            channel = connection.channel()
            channel.confirm_delivery()
            lasting = pika.BasicProperties(delivery_mode=2, content_type="application/json")
            for key, event in waiting.items():
                try:
                    channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
                except (pika.exceptions.NackError, pika.exceptions.UnroutableError):
                    continue
                taken.append(key)
    for key in taken:
        delete(store, key)
