"""A flat record, with contexts attached and spans ended by hand.

This answer is model-written from the notebook alone.
"""

import json

import pika
from opentelemetry import context, propagate, trace
from opentelemetry.trace import SpanKind, StatusCode


def send(channel, order, headers):
    channel.basic_publish(
        exchange="",
        routing_key="pack",
        body=json.dumps({"order": order}).encode(),
        properties=pika.BasicProperties(headers=headers, delivery_mode=2),
        mandatory=True,
    )


def outbox_record(order):
    record = {"order": order}
    propagate.inject(record)
    return record


def publish(tracer, channel, record):
    token = context.attach(propagate.extract(record))
    try:
        span = tracer.start_span("send", kind=SpanKind.PRODUCER)
        try:
            headers = {}
            propagate.inject(headers, context=trace.set_span_in_context(span))
            send(channel, record["order"], headers)
        finally:
            span.end()
    finally:
        context.detach(token)


def process(tracer, properties, body, pack):
    parent = propagate.extract(properties.headers or {})
    span = tracer.start_span("process", context=parent, kind=SpanKind.CONSUMER)
    token = context.attach(trace.set_span_in_context(span))
    try:
        pack(json.loads(body)["order"])
    except Exception:
        span.set_status(StatusCode.ERROR)
        raise
    finally:
        context.detach(token)
        span.end()
