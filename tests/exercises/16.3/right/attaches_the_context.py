"""Store the IDs as numbers, attach each context, and nest further spans."""

import json

import pika
from opentelemetry import context, trace
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator


def outbox_record(order):
    current = trace.get_current_span().get_span_context()
    ids = [current.trace_id, current.span_id, current.trace_flags]
    return {"id": order, "ids": ids, "state": current.trace_state.to_header()}


def publish(tracer, channel, record):
    trace_id, span_id, flags = record["ids"]
    state = trace.TraceState.from_header([record["state"]])
    parent = trace.SpanContext(trace_id, span_id, True, trace.TraceFlags(flags), state)
    with trace.use_span(trace.NonRecordingSpan(parent)):
        span = tracer.start_span("publish", kind=trace.SpanKind.PRODUCER)
    headers = {"x-source": "relay"}
    TraceContextTextMapPropagator().inject(headers, trace.set_span_in_context(span))
    body = json.dumps({"id": record["id"], "order": record["id"]})
    channel.basic_publish("", "pack", body, pika.BasicProperties(headers=headers))
    span.end()


def process(tracer, properties, body, pack):
    token = context.attach(TraceContextTextMapPropagator().extract(properties.headers or {}))
    try:
        with (
            tracer.start_as_current_span("process", kind=trace.SpanKind.CONSUMER),
            tracer.start_as_current_span("pack"),
        ):
            pack(json.loads(body)["order"])
    finally:
        context.detach(token)
