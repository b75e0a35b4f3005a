def subscribe(channel, department):
    """Set up the exchange, queue and bindings for `department`, and return the queue's name."""
    binding_keys = {
        "billing": ["*.payment.*"],
        "europe": [],
        "on-call": [],
    }
    channel.exchange_declare(exchange="events", exchange_type="topic", durable=True)
    channel.queue_declare(queue=department, durable=True)
    for binding_key in binding_keys[department]:
        channel.queue_bind(queue=department, exchange="events", routing_key=binding_key)
    return department
