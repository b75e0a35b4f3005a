"""A right answer to the example in l51_shipping, which is no exercise of the course."""


def ship_orders(client):
    for position in ("0", ">"):  # Read this consumer's unacknowledged entries first, and then the new ones.
        for _, entries in client.xreadgroup("shipping", "worker", {"orders": position}):
            for entry_id, fields in entries:
                client.sadd("shipped", fields["order"])
                client.xack("orders", "shipping", entry_id)
