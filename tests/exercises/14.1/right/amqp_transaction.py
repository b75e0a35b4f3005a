"""The relay publishes all that waits in one transaction of the broker, and deletes after the commit."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    event = json.dumps({"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    returned = set()
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.add_on_return_callback(lambda channel, method, properties, body: returned.add(body.decode()))
        channel.tx_select()
        for event in waiting.values():
            channel.basic_publish("", "pack", event.encode(), pika.BasicProperties(delivery_mode=2), mandatory=True)
        channel.tx_commit()
        connection.process_data_events(0)
    for key, event in waiting.items():
        if event not in returned:
            delete(store, key)
