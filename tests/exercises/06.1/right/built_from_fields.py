"""Builds the patterns from named fields; a durable exchange, and queues with a prefix."""

WANTS = {
    "billing": [{"kind": "payment"}],
    "europe": [{"region": "eu"}],
    "on-call": [{"severity": "error"}, {"kind": "fire"}],
}


def pattern(region="*", kind="*", severity="*"):
    return f"{region}.{kind}.{severity}.#"


def subscribe(channel, department):
    channel.exchange_declare(exchange="events", exchange_type="topic", durable=True)
    name = channel.queue_declare(queue=f"events.{department}", durable=True).method.queue
    for wish in WANTS[department]:
        channel.queue_bind(queue=name, exchange="events", routing_key=pattern(**wish))
    return name
