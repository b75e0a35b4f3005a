import json

import pika
from opentelemetry import propagate
from opentelemetry.trace import SpanKind

def outbox_record(order):
    """Return the record to store in the outbox, in the same transaction as the order."""
    carrier = {}
    propagate.inject(carrier)
    return {"order": order, "trace_context": carrier}

def publish(tracer, channel, record):
    """Publish one outbox record to the queue `pack`, as part of the order's trace."""
    parent = propagate.extract(record["trace_context"])
    with tracer.start_as_current_span("send pack", context=parent, kind=SpanKind.PRODUCER):
        headers = {}
        propagate.inject(headers)
        properties = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent, headers=headers)
        channel.basic_publish(
            exchange="",
            routing_key="pack",
            body=json.dumps({"order": record["order"]}).encode(),
            properties=properties,
            mandatory=True,
        )

def process(tracer, properties, body, pack):
    """Pack the order in one message, as part of the order's trace."""
    parent = propagate.extract(properties.headers)
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):
        pack(json.loads(body)["order"])
