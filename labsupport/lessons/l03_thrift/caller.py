"""The client's half of the check of 03.3: servers of ours are slow, end a connection, or are not there yet."""

from __future__ import annotations

import logging
from concurrent.futures import Future
from types import SimpleNamespace
from typing import Any

from labsupport.checks.rpc import RpcStage, obey
from labsupport.checks.run import situation
from labsupport.lessons.l03_thrift.thrift_calls import PAIRS, PLAIN, Pair, ThriftServer, definition, must_speak

SHORT_S, LONG_S = 1.5, 30.0  # how long a Caller waits for a reply; in the short time four calls have to be answered
SLOW_S = 0.1  # for a reply that is in time
FATAL = "the last one"  # asked for it, a server of ours ends the connection instead of answering


def use_callers(given: Any, tell: Any, check: Any) -> None:
    """In the child: the learner's Callers, as many as the check asks for."""
    api, callers = definition("calculator"), list[Any]()
    logging.getLogger("thrift").setLevel("CRITICAL")  # the library would report what the check does to it

    def caller(port: int, protocol: str, transport: str, timeout_s: float) -> int:
        """Make a Caller; its number."""
        callers.append(given.Caller(api.Shop, port, protocol, transport, timeout_s))
        return len(callers) - 1

    def call(number: int, method: str, text: str) -> Any:
        """Let one call a method: find an item, or note something, which has no reply."""
        got = callers[number].call(method, text)
        return [got.sku, got.quantity] if isinstance(got, api.Item) else repr(got)

    def close(number: int) -> None:
        callers[number].close()

    obey(tell, check, caller, call, close)


class CallerStage(RpcStage):
    """The situations of the client's half."""

    def begin(self) -> None:
        self.api = definition("calculator")
        self.start(use_callers)

    def server(self, pair: Pair = PLAIN, number: int = 1) -> ThriftServer:
        """A server of ours; its items have its number."""
        from thrift.transport.TTransport import TTransportException

        def find(sku: str) -> Any:
            self.passes(f"asks server {number} for {sku!r}", "find", sku)
            if sku == FATAL:
                raise TTransportException(message="the server ends the connection")
            return self.api.Item(sku=sku, quantity=number)

        def note(text: str) -> None:
            self.passes(f"tells server {number} to note {text!r}", "note", text)

        return ThriftServer(self.api.Shop.Processor(SimpleNamespace(find=find, note=note)), pair)

    def caller(self, server: ThriftServer, pair: Pair = PLAIN, timeout_s: float = LONG_S) -> int:
        return self.ask("caller", server.port, *pair, timeout_s)

    def must_find(self, caller: int, said: str, name: str = "", number: int = 1) -> None:
        """The next call of a Caller returns its own item."""
        sku = f"sku-{self.run.random.randrange(10**4):04}"
        self.must_be(self.attempt("call", caller, "find", sku), [sku, number], said, name)

    def must_be(self, call: Future, item: list[Any], said: str, name: str) -> None:
        got = call.exception() or call.result()
        name = "late_reply_taken_for_the_next" if got == ["late", 1] else name
        self.must(got == item, name, said, item, got)

    def must_ask_once(self, caller: int, sku: str) -> None:
        """Whoever calls again and again need not come to an end."""
        asked = self.peer.ask("call", caller, "find", sku)
        self.until(lambda: asked.done() or len(self.calls_of("find")) > 1, "a call to return")
        self.must_be_asked_once("the connection ended instead of a reply")

    def must_be_asked_once(self, what: str) -> None:
        times, said = len(self.calls_of("find")), f"{what}, and the call was made again"
        self.must(times == 1, "calls_again_without_a_reply", said, "1 request", f"{times} requests")

    @situation("calls one after the other, in each pair; the first reply takes its time")
    def keeps_its_connection(self) -> None:
        for pair in PAIRS:
            self.story()
            held = self.wire.stop_at(self.calling("find"))
            with self.server(pair) as server:
                caller = self.caller(server, pair)
                first = self.peer.ask("call", caller, "find", "book")
                self.until(lambda: server.spoken, "your Caller to call")
                must_speak(self, server.spoken[-1], pair, "your Caller")
                self.within(SLOW_S, first.done)
                self.let_go(held)
                self.until(first.done, "a first call to return")
                got, said = first.exception() or first.result(), f"your Caller did not wait {SLOW_S} s for a reply"
                names = {"seconds_for_milliseconds": "timeout" in str(first.exception())}
                self.must(got == ["book", 1], names, said, f"up to {LONG_S:g} s", got)
                for _ in range(3):
                    self.must_find(caller, "a call went wrong")
                self.ask("call", caller, "note", "sold")
                said = 'call("note", "sold") does not call that method'
                self.must(self.happens(lambda: self.calls_of("note")), "", said, "note('sold')", "no such call")
                self.ask("close", caller)
                said = f"calls one after the other opened {len(server.connections)} connections"
                self.must(len(server.connections) == 1, "connection_per_call", said, "1 connection")

    @situation("two servers")
    def keeps_servers_apart(self) -> None:
        with self.server() as one, self.server(number=2) as other:
            for number, caller in enumerate([self.caller(one), self.caller(other)], 1):
                said = f"a Caller for server {number} is not answered by it"
                self.must_find(caller, said, "connection_of_the_class", number=number)

    @situation("a reply that comes too late")
    def does_not_mix_up_replies(self) -> None:
        pair = self.run.random.choice([pair for pair in PAIRS if pair[0] != "JSON"])  # whose reader loses its place
        held = self.wire.stop_at(self.calling("find"))
        with self.server(pair) as server:
            caller = self.caller(server, pair, SHORT_S)
            asked = self.peer.ask("call", caller, "find", "late")
            said = f"a server does not answer, and holds your Caller for longer than its {SHORT_S} s"
            self.must(self.happens(asked.done), "waits_for_ever", said, "an exception", "no end")
            self.until(lambda: held.reached, "its request")  # which may still be on its way to us
            self.must_be_asked_once("there was no reply in time")
            said = "there was no reply in time, and the call returned as if there had been one"
            self.must(asked.exception(), "returns_nothing_for_a_timeout", said, "an exception", "none")
            following = self.peer.ask("call", caller, "find", "next")
            self.until(lambda: following.done() or server.unread, "the next call")  # it may wait behind the first
            self.let_go(held)
            self.until(following.done, "the next call to return")
            said, name = "a call after the one without a reply went wrong", "keeps_a_broken_connection"
            self.must_be(following, ["next", 1], said, name)
            for _ in range(3):
                self.must_find(caller, said, name)

    @situation("a server that ends the connection, after a reply and instead of one")
    def opens_another_connection(self) -> None:
        for last in ("book", FATAL):
            self.story()
            with self.server() as server:
                server.ends = last != FATAL
                caller = self.caller(server)
                self.must_ask_once(caller, last)
                if last != FATAL:
                    self.attempt("call", caller, "find", "unlucky")  # it may find out only now
                said = "a connection had ended, and your Caller does not open another"
                self.must_find(caller, said, "keeps_a_broken_connection")

    @situation("a server that comes up after the first call")
    def connects_again(self) -> None:
        server = self.server()
        caller = self.caller(server)
        self.attempt("call", caller, "find", "book")
        with server:
            self.wire.note("check: the server is up")
            said = "nobody listened at the first call, and the next one fails, too"
            self.must_find(caller, said, "first_failure_sticks")
