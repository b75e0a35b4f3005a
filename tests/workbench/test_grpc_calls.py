"""Test that `watch_messages` shows the messages of unchanged gRPC clients, and leaves their behavior alone."""

import itertools
import threading
from types import SimpleNamespace

import grpc
import pytest

from labsupport import watch_messages
from labsupport.lessons.l02_grpc.checks.grpc_calls import channel_to, serving
from labsupport.lessons.l02_grpc.idl import idl, methods_of

HANGS = 99
TIMEOUT_S = 60


def number(value):
    return idl().Number(value=value)


@pytest.fixture
def server():
    call_ended = threading.Event()

    def examine(request, context):
        if request.value < 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "negative")
        if request.value == HANGS and context.add_callback(call_ended.set):
            context.send_initial_metadata(())
            call_ended.wait()
        return request.value

    with serving(
        "Numbers",
        Square=lambda request, context: number(examine(request, context) ** 2),
        CountTo=lambda request, context: map(number, range(1, examine(request, context) + 1)),
        Sum=lambda requests, context: number(sum(examine(each, context) for each in requests)),
        RunningSum=lambda requests, context: map(
            number, itertools.accumulate(examine(each, context) for each in requests)
        ),
    ) as port:
        yield SimpleNamespace(port=port, call_ended=call_ended)


def stub_on(channel):
    return SimpleNamespace(**{name: method.call for name, method in methods_of("Numbers", channel).items()})


CALLS = {
    "Square": (lambda stub, request: [stub.Square(request)], [4]),
    "Square with_call": (lambda stub, request: stub.Square.with_call(request)[:1], [4]),
    "Square future": (lambda stub, request: [stub.Square.future(request).result()], [4]),
    "CountTo": (lambda stub, request: list(stub.CountTo(request)), [1, 2]),
    "Sum": (lambda stub, request: [stub.Sum(iter([request]))], [2]),
    "Sum future": (lambda stub, request: [stub.Sum.future(iter([request])).result()], [2]),
    "RunningSum": (lambda stub, request: list(stub.RunningSum(iter([request]))), [2]),
}


@pytest.mark.parametrize("kind", CALLS)
def test_requests_responses_and_errors_are_reported_in_order(server, kind):
    call, values = CALLS[kind]
    method = kind.split()[0]
    with watch_messages() as watch, channel_to(server.port) as channel:
        stub = stub_on(channel)
        for _ in range(10):
            assert [response.value for response in call(stub, number(2))] == values
            with pytest.raises(grpc.RpcError, match="negative"):
                call(stub, number(-1))
    assert watch.messages == 10 * [
        f"client -> Numbers: {method}(value=2)",
        *(f"Numbers -> client: Number(value={value})" for value in values),
        f"client -> Numbers: {method}(value=-1)",
        "Numbers -> client: INVALID_ARGUMENT (negative)",
    ]


def test_a_deadline_is_reported_through_the_programs_own_interceptor(server):
    class Deadline(grpc.UnaryUnaryClientInterceptor):
        def intercept_unary_unary(self, continuation, details, request):
            return continuation(details._replace(timeout=0.05), request)

    with watch_messages() as watch, grpc.intercept_channel(channel_to(server.port), Deadline()) as channel:
        grpc.channel_ready_future(channel).result(TIMEOUT_S)
        with pytest.raises(grpc.RpcError):
            stub_on(channel).Square(number(HANGS))
    assert "client: DEADLINE_EXCEEDED" in watch.messages
    assert not any(line.startswith("Numbers ->") for line in watch.messages)


def test_a_dropped_stream_is_still_canceled(server):
    with watch_messages() as watch, channel_to(server.port) as channel:
        stub_on(channel).CountTo(number(HANGS)).initial_metadata()
        assert server.call_ended.wait(TIMEOUT_S)
    assert "client: CANCELLED" in watch.messages


def test_a_channel_works_and_reports_nothing_after_the_block(server):
    original = grpc._channel._handle_event
    with watch_messages() as watch:
        channel = channel_to(server.port)
        stub = stub_on(channel)
    with channel:
        assert stub.Square(number(3)).value == 9
        with pytest.raises(grpc.RpcError, match="negative"):
            stub.Square(number(-1))
    assert watch.messages == []
    assert grpc._channel._handle_event is original
