"""The relay publishes in a transaction of the broker instead of with confirms, and deletes after the commit."""

import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": json.dumps({"id": order, "order": order})})


def relay(store, broker):
    waiting, _ = read(store, "outbox/")
    if not waiting:
        return
    returned = set()
    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.add_on_return_callback(lambda _channel, _method, properties, _body: returned.add(properties.message_id))
        channel.tx_select()
        for key, event in waiting.items():
            lasting = pika.BasicProperties(delivery_mode=2, message_id=key)
            channel.basic_publish("", "pack", event.encode(), lasting, mandatory=True)
        channel.tx_commit()
        connection.process_data_events(0)
    for key in waiting:
        if key not in returned:
            delete(store, key)
