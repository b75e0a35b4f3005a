"""Run the learner's functions of exercise 16.3 in child processes, as the API service, the relay and the packer.

Each service has its own process, so trace context can reach the next one only through the outbox record or the message.
A service reports one `Handled` record for each call of the learner's function.
"""

from __future__ import annotations

import contextlib
import dataclasses
import json
import os
from collections.abc import Callable
from typing import Any

import pika
from opentelemetry import trace
from opentelemetry.sdk.resources import Resource
from opentelemetry.sdk.trace import ReadableSpan, SpanProcessor, TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from opentelemetry.trace.propagation.tracecontext import TraceContextTextMapPropagator

from labsupport.lessons.l16_overload.telemetry import plain_span
from labsupport.observe.child import Tell
from labsupport.observe.record.calls import shown_as
from labsupport.view.diagrams.waterfall import Span

QUEUE = "pack"


class OutOfStock(Exception):
    """Raised by `pack` for the orders that the check wants to fail."""


@dataclasses.dataclass
class Handled:
    """The observations during one call of a learner's function.

    Args:
        outer_id: The ID of the span that was current when the function was called.
        spans: The spans that ended during the call.
        unfinished: The names of the spans that started during the call and did not end.
        restored_context: Whether the same span was current after the call as before.
        record: The JSON text of the outbox record, or "" if the function returned none that can be stored.
        packed: The order and the ID of the current span for each call of `pack`.
        packed_trace_id: The trace ID of the current span in the last call of `pack`, even if it is not sampled.
        raised: Whether the function let `OutOfStock` propagate.
    """

    outer_id: str
    spans: list[Span] = dataclasses.field(default_factory=list)
    unfinished: list[str] = dataclasses.field(default_factory=list)
    restored_context: bool = True
    record: str = ""
    packed: list[tuple[str, str]] = dataclasses.field(default_factory=list)
    packed_trace_id: str = ""
    raised: bool = False

    @classmethod
    def from_json(cls, fields: dict[str, Any]) -> Handled:
        """Restore a record that a child process has reported."""
        return cls(**fields | {"spans": [Span(**span) for span in fields["spans"]]})


class StartedSpans(SpanProcessor):
    """A span processor that collects spans when they start, because an exporter sees only those that end."""

    def __init__(self) -> None:
        self.spans: list[ReadableSpan] = []

    def on_start(self, span: ReadableSpan, parent_context: object = None) -> None:
        self.spans.append(span)


class Service:
    """The tracer of one service, whose spans are exported to memory."""

    def __init__(self, name: str) -> None:
        # Settings such as OTEL_SDK_DISABLED on the learner's machine must not change the verdict.
        for variable in [variable for variable in os.environ if variable.startswith("OTEL_")]:
            del os.environ[variable]
        self._exporter = InMemorySpanExporter()
        provider = TracerProvider(resource=Resource({"service.name": name}))
        provider.add_span_processor(SimpleSpanProcessor(self._exporter))
        self._started = StartedSpans()
        provider.add_span_processor(self._started)
        self.tracer = provider.get_tracer(name)

    def observe(self, call: Callable[..., None], *args: Any) -> dict[str, Any]:
        """Run ``call(handled, *args)`` with a new `Handled` record, and return the completed record as JSON."""
        self._exporter.clear()
        self._started.spans.clear()
        handled = Handled(outer_id=current_span_id())
        call(handled, *args)
        handled.restored_context = current_span_id() == handled.outer_id
        handled.spans = [plain_span(span) for span in self._exporter.get_finished_spans()]
        handled.unfinished = [span.name for span in self._started.spans if span.end_time is None]
        return dataclasses.asdict(handled)


def current_span_id() -> str:
    """Return the ID of the current span in hexadecimal, which is all zeros if there is none."""
    return f"{trace.get_current_span().get_span_context().span_id:016x}"


def run_api(given: Any, tell: Tell, calls: list[tuple[str, dict[str, str]]]) -> list[dict[str, Any]]:
    """Create an outbox record for each call, which consists of an order and the metadata of the customer's request."""
    service = Service("api")

    def create(handled: Handled, order: str) -> None:
        record = given.outbox_record(order)
        try:
            handled.record = json.dumps(record) if isinstance(record, dict) else ""
        except (TypeError, ValueError):
            handled.record = ""

    results = []
    for order, metadata in calls:
        parent = TraceContextTextMapPropagator().extract(metadata)
        with service.tracer.start_as_current_span("Pay", context=parent, kind=trace.SpanKind.SERVER):
            results.append(service.observe(create, order))
    return results


def run_relay(given: Any, tell: Tell, url: str, records: list[str]) -> list[dict[str, Any]]:
    """Publish the outbox records in one batch, while a span of the relay's own trace is current."""
    service = Service("relay")
    with pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0")) as connection:
        channel = connection.channel()
        channel.confirm_delivery()

        def publish(handled: Handled, record: str) -> None:
            given.publish(service.tracer, channel, json.loads(record))

        with service.tracer.start_as_current_span("poll outbox"):
            return [service.observe(publish, record) for record in records]


def run_packer(given: Any, tell: Tell, url: str, out_of_stock: list[str], in_own_span: bool) -> list[dict[str, Any]]:
    """Process the messages in the queue until it is empty. With `in_own_span`, an unrelated span is current."""
    service = Service("packer")

    def process(handled: Handled, properties: pika.BasicProperties, body: bytes) -> None:
        def pack(order: str) -> None:
            tell("packing", **shown_as(f"pack({order!r})"))
            handled.packed.append((order, current_span_id()))
            handled.packed_trace_id = f"{trace.get_current_span().get_span_context().trace_id:032x}"
            if order in out_of_stock:
                raise OutOfStock(order)

        try:
            given.process(service.tracer, properties, body, pack)
        except OutOfStock:
            handled.raised = True
        except (AttributeError, TypeError) as error:
            if properties.headers is None:
                tell("failed without headers", error=f"{type(error).__name__}: {error}")
            raise

    results: list[dict[str, Any]] = []
    with (
        pika.BlockingConnection(pika.URLParameters(f"{url}?heartbeat=0")) as connection,
        service.tracer.start_as_current_span("poll queue") if in_own_span else contextlib.nullcontext(),
    ):
        channel = connection.channel()
        while True:
            method, properties, body = channel.basic_get(QUEUE, auto_ack=True)
            if method is None:
                return results
            results.append(service.observe(process, properties, body))
