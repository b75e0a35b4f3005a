import json

import pika

from labsupport.lessons.l14_order_system.pieces import lead, write_new
from labsupport.services.etcd_client import delete, read

def pay(store, broker, order):
    """Charge the customer once, and make sure that the order will eventually be packed."""
    event = json.dumps({"id": order, "order": order})
    write_new(store, {f"orders/{order}": "paid"})
    write_new(store, {f"outbox/{order}": event})

def relay(store, broker):
    """Publish the events that are currently in the outbox, and then return."""
    pending, _ = read(store, "outbox/")  # This dictionary maps each outbox key to its value.
    if not pending:
        return

    raise NotImplementedError("Stage 2: Publish each pending event, and delete its key.")
