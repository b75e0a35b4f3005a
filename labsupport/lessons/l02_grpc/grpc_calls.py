"""Both ends of a gRPC call as this lesson's checks need them: a client whose calls go on side by side, and servers.

class MyCheck(GrpcStage):
    service = "Greeter"

    @situation("a conversation")
    def converses(self):
        chat = self.dial("Chat")                        # the call is open, nothing is said yet
        chat.say(idl().HelloRequest(name="Ada"))
        self.must(self.happens(lambda: chat.replies), …)
"""

from __future__ import annotations

import contextlib
import logging
import math
import queue
import threading
import time
from collections.abc import Callable, Iterator
from concurrent import futures
from typing import Any, TypeAlias

import grpc

from labsupport.checks.peer import Peer
from labsupport.checks.rpc import Called, RpcStage, one_line, report
from labsupport.lessons.l02_grpc.idl import Method, handler_of, idl, methods_of

NUMBER = "check-call"  # in the metadata of our calls: by it the learner's process says which one it speaks of
LIMIT = "check-limit"  # in the metadata of the learner's: when the call was made, and how long it may take
ENDLESS_S = 1e6  # grpc gives a call without a deadline a time of many years
CHANCE_S = 1.0  # a call with hardly any time gets through or does not, as it happens; with so much it does
STOP_S = 10.0

# A private server never shares its port: with SO_REUSEPORT two servers would take turns on one, and nobody would know.
OPTIONS = (("grpc.so_reuseport", 0),)

Fate: TypeAlias = "grpc.StatusCode | float"


class Call:
    """One call of our client, of any of gRPC's four kinds.

    Attributes:
        replies: those that have come.
        status: with which code it ended; None while it goes on.
        details: the status's text.
        gone, left: the server's method can know that its caller has gone; it has ended.
        began, ends: when the server's method began (0 before that), and when its time is over, on the clock that all
            processes of a machine share.
        aborts: the codes with which the server's method has called ``context.abort``.
    """

    def __init__(self, method: Method, note: Callable[[str], None], **options: Any) -> None:
        self.method, self.name, self._note = method, method.name, note
        self.replies: list[Any] = []
        self.status: grpc.StatusCode | None = None
        self.details = ""
        self.gone = self.left = False
        self.began, self.ends, self.aborts = 0.0, math.inf, list[str]()
        self._requests: queue.SimpleQueue[Any] = queue.SimpleQueue()
        self._options = options
        self._rpc: Any = None

    def say(self, *requests: Any) -> None:
        """Send requests; the only one of a method that takes one begins the call."""
        for request in requests:
            self._note(f"client -> {self.name}: {shown(request)}")
            self._requests.put(request)
        if not self._rpc:
            self._begin(iter(self._requests.get, None) if self.method.takes_many else self._requests.get())

    def end(self) -> None:
        """Say that no more requests come."""
        self._requests.put(None)

    def cancel(self) -> None:
        self._note(f"client: gives up its call of {self.name}")
        self._rpc.cancel()

    def _begin(self, argument: Any) -> None:
        begin = self.method.call if self.method.gives_many else self.method.call.future
        self._rpc = begin(argument, **self._options)
        threading.Thread(target=self._listen, name=self.name, daemon=True).start()

    def _listen(self) -> None:
        with contextlib.suppress(grpc.RpcError, grpc.FutureCancelledError):
            for reply in self._rpc if self.method.gives_many else [self._rpc.result()]:
                self.replies.append(reply)
                self._note(f"client <- {self.name}: {shown(reply)}")
        self.details = self._rpc.details() or ""
        status = self._rpc.code()
        self._note(f"client <- {self.name} ended: {status.name} {self.details and f'({self.details})'}")
        self.status = status  # last, so that whoever sees it sees all

    def __str__(self) -> str:
        replies = ", ".join(map(shown, self.replies))
        status = self.status.name if self.status else "no end"
        return f"{replies}, then {status}" if replies else f"{status} {self.details and f'({one_line(self.details)})'}"


class GrpcStage(RpcStage):
    """The learner's server, and a client of ours.

    Attributes:
        service: of the lesson's definition; the learner's process serves it.
    """

    service = ""

    def serve(self, driver: Callable[..., Any], **args: Any) -> None:
        """Start the learner's server, and connect to it."""
        self.calls: list[Call] = []
        self.start(driver, path=[idl().directory], **args)
        port = self.worker.expect("ready", what=f"your code to serve {self.service}")["port"]
        self.passes(f"serves {self.service}")
        self.channel = self._open.enter_context(channel_to(port))
        self.methods = methods_of(self.service, self.channel)

    def dial(self, method: str, *requests: Any, metadata: Any = (), timeout_s: float | None = None) -> Call:
        """Begin a call and say these requests; of a stream more may follow."""
        number = NUMBER, str(len(self.calls))
        call = Call(self.methods[method], self.note, metadata=(*metadata, number), timeout=timeout_s)
        self.calls.append(call)
        call.say(*requests)
        return call

    def call(self, method: str, *requests: Any, **options: Any) -> Call:
        """Make a call, and wait for its end."""
        return self.finish(self.dial(method, *requests, **options))

    def finish(self, call: Call, name: str = "", said: str = "") -> Call:
        """Say that no more requests come, and wait for the call's end; `name` and `said` are for one that has none."""
        call.end()
        said = said or f"{call.name} does not come to its end"
        self.must(self.happens(lambda: call.status), name, said, "a reply or a status", "nothing")
        return call

    def leave(self, call: Call) -> None:
        """Cancel a call, and wait until the server can know it."""
        call.cancel()
        self.until(lambda: call.gone, f"the server to hear that the caller of {call.name} has gone")

    def is_left(self, call: Call) -> None:
        """Wait until the server's method has ended."""
        self.until(lambda: call.left, f"{call.name} to end at the server")

    def note(self, text: str) -> None:
        """Write down what our client does, or hears."""
        self.wire.events.append(Called("client", "reply", False, "", (text,)))

    def signals(self) -> dict[str, Callable[..., Any]]:
        signals = super().signals() | {"entered": self._entered, "aborts": self._aborts}
        return signals | {name: self._signal(name) for name in ("gone", "left")}

    def _entered(self, number: int, now: float, left_s: float) -> None:
        call = self.calls[number]
        call.ends, call.began = now + left_s, now

    def _signal(self, name: str) -> Callable[[int], None]:
        return lambda number: setattr(self.calls[number], name, True)

    def _aborts(self, number: int, code: str, details: str) -> None:
        self.calls[number].aborts.append(code)
        self.passes(f"context.abort({code}, {details!r})")


def shown(message: Any) -> str:
    """A message as one line: the fields that it has."""
    return ", ".join(f"{field.name}={value!r}" for field, value in message.ListFields()) or "an empty message"


def channel_to(port: int) -> grpc.Channel:
    """A channel to a server on this machine, with connections of its own."""
    options = (("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0))
    return grpc.insecure_channel(f"127.0.0.1:{port}", options=options)


@contextlib.contextmanager
def serving(service: str, **methods: Callable[[Any, Any], Any]) -> Iterator[int]:
    """A server of the check itself, which the learner's code calls by a `stub_of`; gives its port."""
    server = grpc.server(futures.ThreadPoolExecutor(16), handlers=[handler_of(service, methods)], options=OPTIONS)
    try:
        port = server.add_insecure_port("127.0.0.1:0")
        server.start()
        yield port
    finally:
        server.stop(None).wait(STOP_S)


def limit_of(context: grpc.ServicerContext) -> tuple[float, float]:
    """When the learner's code made this call, on the clock that all processes share, and its time limit."""
    called, limit_s = dict(context.invocation_metadata())[LIMIT].split()
    return float(called), float(limit_s)


def meet(fate: Fate, context: grpc.ServicerContext) -> None:
    """What comes of a call to a server of ours: a status ends it, or its reply takes so many seconds."""
    if isinstance(fate, grpc.StatusCode):
        context.abort(fate, "says a server of the check")
    ends = time.monotonic() + fate
    while time.monotonic() < ends and context.is_active():
        time.sleep(0.01)


# -------------------------------------------------------------------------------------------------- in the child


def host(tell: Any, check: Peer, service: str, servicer: Any, *interceptors: grpc.ServerInterceptor) -> None:
    """Serve `service` by `servicer`, behind `interceptors`, tell the port, and go on until killed."""
    import greeter_pb2_grpc

    logging.getLogger("grpc").setLevel(logging.CRITICAL + 1)  # what is raised is told by the watch, once
    watch = Watch(tell, check)
    server = grpc.server(futures.ThreadPoolExecutor(16), interceptors=[watch, *interceptors], options=OPTIONS)
    getattr(greeter_pb2_grpc, f"add_{service}Servicer_to_server")(servicer, server)
    port = server.add_insecure_port("127.0.0.1:0")
    server.start()
    tell("ready", port=port)
    server.wait_for_termination()


def stub_of(service: str, port: int) -> Any:
    """What the learner's code is given to call a server of ours."""
    import greeter_pb2_grpc

    return getattr(greeter_pb2_grpc, f"{service}Stub")(grpc.intercept_channel(channel_to(port), Limits()))


class Limits(grpc.UnaryUnaryClientInterceptor):
    """Tells the time limit of each call; a server only sees it lengthened by as long as the call was on its way."""

    def intercept_unary_unary(self, continuation: Callable[..., Any], call: Any, request: Any) -> Any:
        limit_s = ENDLESS_S if call.timeout is None else call.timeout
        told = LIMIT, f"{time.monotonic()} {limit_s}"
        if 0 <= limit_s < CHANCE_S:
            call = call._replace(timeout=CHANCE_S)
        return continuation(call._replace(metadata=[*(call.metadata or ()), told]), request)


class Accident(Exception):
    """What a method of ours raises on purpose: of that one, nobody is told."""


class Watch(grpc.ServerInterceptor):
    """Outermost in a learner's server: says where each call stands, and what was raised, which grpc would only log.

    That a method was entered, or aborts, the check has heard before anything can come of it.
    """

    def __init__(self, tell: Any, check: Peer) -> None:
        self.tell, self.check = tell, check

    def intercept_service(self, continuation: Callable[..., Any], handler_call_details: Any) -> Any:
        number = int(dict(handler_call_details.invocation_metadata).get(NUMBER, -1))
        with self.reported():
            handler = continuation(handler_call_details)
        return handler and within(handler, lambda context: self.watched(number, context))

    @contextlib.contextmanager
    def watched(self, number: int, context: grpc.ServicerContext) -> Iterator[None]:
        abort = context.abort

        def aborts(code: Any, details: Any) -> None:
            self.check.function("aborts")(number, getattr(code, "name", str(code)), str(details))
            abort(code, details)

        context.abort = aborts  # type: ignore[method-assign,assignment]
        leaving: list[Callable[[], None]] = []  # the method's own; the check hears of the end when they have

        def leaves() -> None:
            for callback in leaving:
                with contextlib.suppress(Exception):  # grpc would log it, and go on
                    callback()
            self.check.tell("gone", number)

        context.add_callback(leaves)
        context.add_callback = (  # type: ignore[method-assign]
            lambda callback: context.is_active() and not leaving.append(callback)  # type: ignore[func-returns-value]
        )
        self.check.function("entered")(number, time.monotonic(), context.time_remaining())
        try:
            with self.reported():
                yield
        finally:
            self.check.tell("left", number)

    @contextlib.contextmanager
    def reported(self) -> Iterator[None]:
        try:
            yield
        except Exception as error:
            # Not the learner's: ServicerContext.abort() leaves a method by a bare Exception(), and the requests of a
            # caller who has gone end in a bare RpcError().
            if not isinstance(error, Accident) and (type(error) not in (Exception, grpc.RpcError) or error.args):
                report(self.tell, self.check, error)
            raise


def within(handler: grpc.RpcMethodHandler, around: Callable[[Any], Any]) -> grpc.RpcMethodHandler:
    """The same method, whatever its kind, run from first to last inside the context manager ``around(context)``."""
    kind = f"{'stream' if handler.request_streaming else 'unary'}_{'stream' if handler.response_streaming else 'unary'}"
    method = getattr(handler, kind)

    def one(argument: Any, context: grpc.ServicerContext) -> Any:
        with around(context):
            return method(argument, context)

    def many(argument: Any, context: grpc.ServicerContext) -> Iterator[Any]:
        with around(context):
            replies = method(argument, context)
            try:
                while True:  # by next(), as grpc does it: a list instead of an iterator is an error here, too
                    yield next(replies)
            except StopIteration:
                return
            finally:
                del replies  # a method whose caller has gone ends now, and not when all of this is cleared away

    wrap = getattr(grpc, f"{kind}_rpc_method_handler")
    return wrap(many if handler.response_streaming else one, handler.request_deserializer, handler.response_serializer)
