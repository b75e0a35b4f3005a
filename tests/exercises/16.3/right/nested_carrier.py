"""The record holds a carrier, and with blocks manage the spans.

This answer is model-written from the notebook alone.
"""

import json

import pika
from opentelemetry import propagate
from opentelemetry.trace import SpanKind


def send(channel, order, headers):
    channel.basic_publish(
        exchange="",
        routing_key="pack",
        body=json.dumps({"order": order}).encode(),
        properties=pika.BasicProperties(headers=headers, delivery_mode=2),
        mandatory=True,
    )


def outbox_record(order):
    carrier = {}
    propagate.inject(carrier)
    return {"order": order, "trace": carrier}


def publish(tracer, channel, record):
    parent = propagate.extract(record["trace"])
    with tracer.start_as_current_span("send", context=parent, kind=SpanKind.PRODUCER):
        headers = {}
        propagate.inject(headers)
        send(channel, record["order"], headers)


def process(tracer, properties, body, pack):
    parent = propagate.extract(properties.headers or {})
    with tracer.start_as_current_span("process", context=parent, kind=SpanKind.CONSUMER):
        pack(json.loads(body)["order"])
