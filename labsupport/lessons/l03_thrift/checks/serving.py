"""Check the server of exercise 03.3 with normal, stalled and idle clients. `caller` checks the client."""

from __future__ import annotations

import contextlib
import importlib
import importlib.metadata
import logging
import socket
import threading
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

from labsupport.checks.rpc import RpcStage, beside
from labsupport.checks.run import situation
from labsupport.checks.stage import PATIENCE_S, starts_lane
from labsupport.lessons.l03_thrift.checks.caller import CallerStage
from labsupport.lessons.l03_thrift.checks.thrift_calls import (
    DEFAULT_PAIR,
    HOST,
    PAIRS,
    Pair,
    client_of,
    definition,
    must_use_pair,
)
from labsupport.observe.wiretap import Caption

IDLE_CLIENTS = 40


def preload() -> None:
    """Import Thrift in the fork server, with the parser that tests its version, because the cases start ten servers."""
    protocols = [f"thrift.protocol.T{name}Protocol" for name in ("Binary", "Compact", "JSON")]
    for module in (*protocols, "thrift.server.TServer", "thrift.transport.TSocket", "packaging.requirements"):
        importlib.import_module(module)
    importlib.metadata.version("thrift")  # Python keeps the index of installed packages that this builds.


def serve_shop(given: Any, tell: Any, pair: Pair) -> None:
    """Run the learner's server in the child process, and report its port and whether `serve` returns."""
    from thrift.transport import TSocket

    class Listener(TSocket.TServerSocket):
        def listen(self) -> None:
            if not self.handle:  # An answer may call listen() before Thrift's server calls it again.
                super().listen()
            tell("listens", port=self.handle.getsockname()[1])

    logging.disable(logging.CRITICAL)  # The check judges failures by what the clients observe.
    api = definition("calculator")
    processor = api.Shop.Processor(SimpleNamespace(find=lambda sku: api.Item(sku=sku)))
    given.serve(processor, Listener(HOST, 0), *pair)
    tell("returned")
    tell("listens", port=0)  # This ends the check's wait if the server never listened.
    threading.Event().wait()


class ServerStage(RpcStage):
    """The test cases for the server in exercise 03.3."""

    passed = (
        "your server and Caller handled every protocol and transport, idle clients, late replies and closed connections"
    )
    further = (CallerStage,)
    who = "your server"

    def begin(self) -> None:
        # Loading the IDL first keeps a failed installation from being blamed on the answer.
        self.api = definition("calculator")

    @contextlib.contextmanager
    def server(self, pair: Pair) -> Iterator[int]:
        """Start the learner's server in its own process and yield its port."""
        self.wire.show(f"check: calls serve with the {pair[0]} protocol and the {pair[1]} transport")
        with self.launch(self.who, serve_shop, pair=pair) as self.worker:
            port = self.worker.expect("listens", what="your server to listen")["port"]
            self.has_connected()
            yield port

    def run_clients(self, port: int, *pairs: Pair, calls: int = 1) -> list[Pair]:
        """Run one client for each protocol and transport in `pairs`, and return the pairs whose calls all succeeded."""

        def show(label: str, text: str, pair: Pair, sent: bool) -> None:
            caption = Caption(label, f"{text} ({pair[0]} protocol, {pair[1]} transport)")
            self.wire.show_message(self.who, "client", caption, sent=sent)

        def is_found(client: Any, sku: str, pair: Pair) -> bool:
            show("find", f"find({sku!r})", pair, sent=False)
            try:
                item = client.find(sku)
            except Exception as error:
                show("no reply", f"no valid reply: {type(error).__name__}: {error}", pair, sent=True)
                raise
            show("reply", repr(item), pair, sent=True)
            return item.sku == sku

        def find(pair: Pair) -> bool:
            with client_of(self.api.Shop, port, PATIENCE_S, pair) as client:
                return all(is_found(client, sku, pair) for sku in ("first", "second")[:calls])

        futures = {pair: beside(find, pair) for pair in pairs}
        self.happens(lambda: all(future.done() for future in futures.values()))
        served = [
            pair for pair, future in futures.items() if future.done() and not future.exception() and future.result()
        ]
        self.wire.note(f"check: {len(served)} of {len(pairs)} clients succeeded (calls per client: {calls})")
        return served

    @situation("a server for each combination of protocol and transport", requirement=1)
    def each_protocol_and_transport(self) -> None:
        for pair in PAIRS:
            self.story()
            with self.server(pair) as port:
                served = self.run_clients(port, pair)
                returned = self.worker.returned
                self.must(
                    not returned,
                    misconception="",
                    sentence="your serve function returned instead of serving forever",
                    expected="it keeps running",
                    got="it returned",
                    at=" from serve()",
                )
                if not served:
                    self.wire.show("check: tries every combination, to find out which one your server uses")
                    must_use_pair(self, next(iter(self.run_clients(port, *PAIRS)), None), pair, who="your server")
                self.must(
                    self.run_clients(port, pair, calls=2),
                    misconception="",
                    sentence="a client made two calls on one connection and did not receive both replies",
                    expected="a reply to each call",
                    at=" clients succeeded",
                )

    @starts_lane()
    @situation("one stalled client and 40 idle clients", requirement=2)
    def stalled_and_idle_clients(self) -> None:
        with self.server(DEFAULT_PAIR) as port:
            self.must_serve_beside_crowd(port, DEFAULT_PAIR, first_bytes=b"\0\0")
        pair = self.inputs.tell(
            "protocol and transport", self.run.random.choice([pair for pair in PAIRS if "framed" in pair])
        )
        with self.server(pair) as port:
            # This is the length of a frame, without the frame.
            self.must_serve_beside_crowd(port, pair, first_bytes=b"\0\0\0\x20")
            self.wire.note("check: the stalled and the idle clients disconnect")
            self.must(
                self.run_clients(port, pair),
                misconception="",
                sentence="your server stopped serving after clients had disconnected",
                expected="the next client is served",
                at=" clients succeeded",
                requirement=1,
            )

    def must_serve_beside_crowd(self, port: int, pair: Pair, first_bytes: bytes) -> None:
        """Require the server to serve a client while one stalls after `first_bytes`, and while many more are idle."""
        with contextlib.ExitStack() as stack:
            stalled = stack.enter_context(socket.create_connection((HOST, port)))
            stalled.sendall(first_bytes)
            self.wire.note(f"check: a client sends the first {len(first_bytes)} bytes of a request and then stalls")
            self.must(
                self.run_clients(port, pair),
                misconception="one_slow_client_blocks",
                sentence="one client stalled in the middle of a request, and your server stopped serving other clients",
                expected="the next client is served",
                at=" clients succeeded",
            )
            for _ in range(IDLE_CLIENTS):
                stack.enter_context(socket.create_connection((HOST, port)))
            self.wire.note(f"check: {IDLE_CLIENTS} more clients connect and send nothing")
            sentence = f"your server did not serve a new client while {IDLE_CLIENTS} idle clients were connected"
            self.must(
                self.run_clients(port, pair),
                misconception="silent_clients_fill_the_pool",
                sentence=sentence,
                expected="the next client is served",
                at=" clients succeeded",
            )
