"""Check of 03.3, the server's half: clients of ours, slow and silent ones too. The client's half is in `caller`."""

from __future__ import annotations

import contextlib
import logging
import socket
import threading
from collections.abc import Iterator
from types import SimpleNamespace
from typing import Any

from labsupport.checks.rpc import LEARNER, RpcStage, beside
from labsupport.checks.run import situation
from labsupport.checks.stage import PATIENCE_S
from labsupport.lessons.l03_thrift.caller import CallerStage
from labsupport.lessons.l03_thrift.thrift_calls import HOST, PAIRS, PLAIN, Pair, client_of, definition, must_speak

CROWD = 40  # clients that are connected and silent


def serve_shop(given: Any, tell: Any, pair: Pair) -> None:
    """In the child: the learner's server; where it listens is told, and that it has returned."""
    from thrift.transport import TSocket

    class Listener(TSocket.TServerSocket):
        def listen(self) -> None:
            if not self.handle:  # who lets it listen, and hands it to a server of Thrift's, does it twice
                super().listen()
            tell("listens", port=self.handle.getsockname()[1])

    logging.disable(logging.CRITICAL)  # a client's view of a failure is what counts
    threading.stack_size(2**20)  # a grader limits memory, and a pool may have a hundred threads
    api = definition("calculator")
    processor = api.Shop.Processor(SimpleNamespace(find=lambda sku: api.Item(sku=sku)))
    given.serve(processor, Listener(HOST, 0), *pair)
    tell("returned")
    tell("listens", port=0)  # or will never do so
    threading.Event().wait()


class ServerStage(RpcStage):
    """The situations of the server's half."""

    passed = "all pairs of protocol and transport, silent clients, late replies, lost connections"
    further = (CallerStage,)

    def begin(self) -> None:
        self.api = definition("calculator")  # before any child: a library that cannot be brought is not its fault

    @contextlib.contextmanager
    def server(self, pair: Pair) -> Iterator[int]:
        """The port of the learner's server, which has a process of its own: it may need many threads."""
        with self.launch(LEARNER, serve_shop, pair=pair) as self.worker:
            port = self.worker.expect("listens", what="your server to listen")["port"]
            self.passes(f"serves {pair}")
            yield port

    def served(self, port: int, *pairs: Pair, calls: int = 1) -> list[Pair]:
        """Which clients of ours get their items, of some that speak these pairs, each over one connection."""

        def find(pair: Pair) -> bool:
            with client_of(self.api.Shop, port, PATIENCE_S, pair) as client:
                return all(client.find(sku).sku == sku for sku in ("book", "pen")[:calls])

        asked = {pair: beside(find, pair) for pair in pairs}
        self.happens(lambda: all(one.done() for one in asked.values()))
        served = [pair for pair, one in asked.items() if one.done() and not one.exception() and one.result()]
        self.wire.note(f"check: {len(served)} of {len(pairs)} clients that call {calls} × get their replies")
        return served

    @situation("a server for each pair of protocol and transport")
    def speaks_each_pair(self) -> None:
        for pair in PAIRS:
            self.story()
            with self.server(pair) as port:
                served, returned = self.served(port, pair), self.worker.returned
                self.must(not returned, "", "your serve does not serve for ever", "no end", "it returned")
                if not served:
                    must_speak(self, next(iter(self.served(port, *PAIRS)), None), pair, "your server")
                said = "a client called twice over one connection, and did not get both replies"
                self.must(self.served(port, pair, calls=2), "", said, "a reply to each call")

    @situation("a client that stops in the middle of its request, and forty that say nothing")
    def stands_slow_clients(self) -> None:
        with self.server(PLAIN) as port, contextlib.ExitStack() as stack:
            slow = stack.enter_context(socket.create_connection((HOST, port)))
            slow.sendall(b"\0\0")
            self.wire.note("check: a client sends two bytes of its request, and stops")
            said = "one client is slow with its request, and everybody else waits"
            self.must(self.served(port, PLAIN), "one_slow_client_blocks", said, "the next client is served")
            for _ in range(CROWD):
                stack.enter_context(socket.create_connection((HOST, port)))
            self.wire.note(f"check: {CROWD} more clients connect, and say nothing")
            said = f"{CROWD} clients are connected and silent, and the next one is not served"
            self.must(self.served(port, PLAIN), "silent_clients_fill_the_pool", said, "the next client is served")
