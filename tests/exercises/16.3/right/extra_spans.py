"""The relay and the packer add inner spans, and the PRODUCER span links to the relay's span.

This answer is model-written from the notebook alone.
"""

import json

import pika
from opentelemetry import propagate, trace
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
    return {"event": json.dumps({"order": order}), "headers": list(carrier.items())}


def publish(tracer, channel, record):
    relay = trace.Link(trace.get_current_span().get_span_context())
    headers = dict(record["headers"])
    parent = propagate.extract(headers)
    with tracer.start_as_current_span("send", parent, SpanKind.PRODUCER, links=[relay]):
        propagate.inject(headers)
        with tracer.start_as_current_span("wait for the confirm"):
            send(channel, json.loads(record["event"])["order"], headers)


def process(tracer, properties, body, pack):
    headers = {key: value for key, value in (properties.headers or {}).items() if isinstance(value, str)}
    span = tracer.start_span("process", propagate.extract(headers), SpanKind.CONSUMER)
    with trace.use_span(span, end_on_exit=True):
        with tracer.start_as_current_span("decode"):
            order = json.loads(body)["order"]
        pack(order)
