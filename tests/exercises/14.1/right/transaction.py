"""Publishes all events in one AMQP transaction instead of confirms, and deletes them only after the commit; a passive
declare complains if there is no queue.
"""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(
        store, {f"outbox/{order}": json.dumps({"id": f"pack-{order}", "order": order}), f"orders/{order}": "paid"}
    )


def relay(store, broker):
    waiting, _revision = read(store, "outbox/")
    if not waiting:
        return
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.queue_declare("pack", passive=True)
        channel.tx_select()
        for event in waiting.values():
            channel.basic_publish("", "pack", event.encode(), pika.BasicProperties(delivery_mode=2))
        channel.tx_commit()
    for key in waiting:
        delete(store, key)
