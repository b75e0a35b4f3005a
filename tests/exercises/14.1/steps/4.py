import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead, write_new
from labsupport.services.etcd_client import delete, read

def pay(store, broker, order):
    """Charge the customer once, and make sure that the order will eventually be packed."""
    event = json.dumps({"id": order, "order": order})
    # A retry finds that the order already exists, so it writes neither key.
    write_new(store, {f"orders/{order}": "paid", f"outbox/{order}": event})

def relay(store, broker):
    """Publish the events that are currently in the outbox, and then return."""
    pending, _ = read(store, "outbox/")  # This dictionary maps each outbox key to its value.
    if not pending:
        return

    with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        for key, event in pending.items():
            channel.basic_publish(exchange="", routing_key="pack", body=event.encode())
            # basic_publish returns only after the confirm, so the broker now has the event.
            delete(store, key)
