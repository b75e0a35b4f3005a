"""The record holds the IDs as numbers, and the relay formats the headers itself.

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
    ids = trace.get_current_span().get_span_context()
    return {
        "id": order,
        "span": [ids.trace_id, ids.span_id, int(ids.trace_flags)],
        "state": list(ids.trace_state.items()),
    }


def publish(tracer, channel, record):
    trace_id, span_id, flags = record["span"]
    state = trace.TraceState([tuple(pair) for pair in record["state"]])
    stored = trace.SpanContext(trace_id, span_id, True, trace.TraceFlags(flags), state)
    parent = trace.set_span_in_context(trace.NonRecordingSpan(stored))
    with tracer.start_as_current_span("send", context=parent, kind=SpanKind.PRODUCER) as span:
        ids = span.get_span_context()
        headers = {"traceparent": f"00-{ids.trace_id:032x}-{ids.span_id:016x}-{flags:02x}"}
        if state:
            headers["tracestate"] = state.to_header()
        send(channel, record["id"], headers)


def process(tracer, properties, body, pack):
    parent = propagate.extract(properties.headers or {})
    with tracer.start_as_current_span("process", context=parent, kind=SpanKind.CONSUMER):
        pack(json.loads(body)["order"])
