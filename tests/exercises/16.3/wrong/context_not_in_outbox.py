"""Keep the context in a global variable instead of the record."""

import json

import pika
from opentelemetry import propagate
from opentelemetry.trace import SpanKind

CONTEXTS = {}


def outbox_record(order):
    carrier = {}
    propagate.inject(carrier)
    CONTEXTS[order] = carrier
    return {"order": order}


def publish(tracer, channel, record):
    parent = propagate.extract(CONTEXTS.get(record["order"], {}))
    with tracer.start_as_current_span("send pack", context=parent, kind=SpanKind.PRODUCER):
        headers = {}
        propagate.inject(headers)
        channel.basic_publish(
            exchange="",
            routing_key="pack",
            body=json.dumps({"order": record["order"]}).encode(),
            properties=pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent, headers=headers),
            mandatory=True,
        )


def process(tracer, properties, body, pack):
    parent = propagate.extract(properties.headers or {})
    with tracer.start_as_current_span("process pack", context=parent, kind=SpanKind.CONSUMER):
        pack(json.loads(body)["order"])
