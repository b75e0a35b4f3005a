"""Publishes the order ID instead of a JSON object."""

import pika

from labsupport.lessons.l14_order_system.pieces import lead as lead
from labsupport.lessons.l14_order_system.pieces import write_new
from labsupport.services.etcd_client import delete, read


def pay(store, broker, order):
    """Charge the customer once, and make sure that the order will eventually be packed."""
    event = order
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})


def relay(store, broker):
    """Publish the events that are currently in the outbox, and then return."""
    pending, _ = read(store, "outbox/")
    if not pending:
        return

    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, event in pending.items():
            channel.basic_publish(
                exchange="",
                routing_key="pack",
                body=event.encode(),
                properties=pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent),
                mandatory=True,
            )
            delete(store, key)
    ### END SOLUTION
