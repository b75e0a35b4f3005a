"""The code that several wrong answers to 16.3 share. Each adds its own mistake with `edited_answer`."""

import json

import pika
from opentelemetry import propagate
from opentelemetry.trace import SpanKind


def outbox_record(order):
    carrier = {}
    propagate.inject(carrier)
    return {"order": order, "trace_context": carrier}


def publish(tracer, channel, record):
    parent = propagate.extract(record["trace_context"])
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
