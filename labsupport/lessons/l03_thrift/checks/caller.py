"""Check the Caller of exercise 03.3 against servers that are slow, close the connection or have not started yet."""

from __future__ import annotations

import functools
import itertools
import logging
import socket
import struct
import time
from collections.abc import Sequence
from concurrent.futures import Future
from types import SimpleNamespace
from typing import Any

from labsupport.checks.rpc import RpcStage, ShownCall, format_call, obey
from labsupport.checks.run import production_case, situation
from labsupport.checks.stage import starts_lane
from labsupport.lessons.l03_thrift.checks.thrift_calls import (
    DEFAULT_PAIR,
    PAIRS,
    Pair,
    ThriftServer,
    definition,
    must_use_pair,
)
from labsupport.observe.child.returned import Returned, capture, quote
from labsupport.services.network import ports

SHORT_TIMEOUT_S = 1.5  # This timeout is meant to expire.
MAX_STALL_S = SHORT_TIMEOUT_S / 3  # Longer stalls can let it expire for a normal call too.
EXPIRED_SHARE = 0.9  # A call may time out after this share of its timeout.
LONG_TIMEOUT_S = 30.0
UNTESTED_TIMEOUT_S = 3600.0  # This is long enough even for a Caller that mistakes it for milliseconds.
UNANSWERED_TIMEOUT_S = 0.3  # No call has to succeed within this timeout.
SLOW_REPLY_S = 0.1  # A slow reply takes this long, which is well within the timeout.
CLOSING_SKU = "close-connection"  # A request for this SKU makes the server close the connection without replying.
RESETTING_SKU = "reset-connection"  # This does the same with a TCP reset.


def use_callers(given: Any, tell: Any, check: Any) -> None:
    """Create and use the learner's Caller objects in the child process, as the check requests."""
    api = definition("calculator")
    callers: dict[int, Any] = {}
    logging.getLogger("thrift").setLevel("CRITICAL")  # The library would otherwise log every injected fault.

    def caller(number: int, port: int, protocol: str, transport: str, timeout_s: float, service: str) -> None:
        """Create the Caller with this index."""
        callers[number] = given.Caller(getattr(api, service), port, protocol, transport, timeout_s)

    def comparable(got: Any) -> Any:
        return [got.sku, got.quantity] if isinstance(got, api.Item) else quote(got)

    def call(number: int, method: str, *arguments: Any) -> Returned:
        """Call a method through the Caller with this index."""
        return capture(callers[number].call(method, *arguments), comparable)

    def close(number: int) -> None:
        callers[number].close()

    obey(tell, check, caller, call, close)


class CallerStage(RpcStage):
    """The test cases for the client in exercise 03.3."""

    who = "your Caller"

    def before_each(self) -> None:
        super().before_each()
        self.run.scene.expects_exceptions = True  # A Caller must raise an exception when a call fails.

    def begin(self) -> None:
        self.api = definition("calculator")
        self.caller_numbers = itertools.count()
        self.start(use_callers)

    def new_server(self, pair: Pair = DEFAULT_PAIR, number: int = 1, port: int = 0) -> ThriftServer:
        """Return a server that reports `number` as every item's quantity, so that its replies can be identified."""
        from thrift.transport.TTransport import TTransportException

        name = f"server {number}"

        def find(sku: str) -> Any:
            self.passes(f"find({sku!r})", "find", sku, peer=name)
            if sku == RESETTING_SKU:
                server.connections[-1].setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            if sku in (CLOSING_SKU, RESETTING_SKU):
                self.responds(name, "close", "(closes the connection without a reply)")
                raise TTransportException(message="the server closes the connection")
            closes = " (and then closes the connection)" if server.close_after_reply else ""
            self.responds(name, "reply", f"Item(sku={sku!r}, quantity={number}){closes}")
            return self.api.Item(sku=sku, quantity=number)

        def note(text: str) -> None:
            self.passes(f"note({text!r}) (oneway)", "note", text, peer=name)

        server = ThriftServer(self.api.Shop.Processor(SimpleNamespace(find=find, note=note)), pair, port)
        return server

    def describe_call(self, function: str, arguments: Sequence[Any]) -> str:
        if function == "caller":
            return "callers[{0}] = Caller({5}, {1}, {2!r}, {3!r}, timeout_s={4:g})".format(*arguments)
        number, *others = arguments
        return format_call(f"callers[{number}].{function}", others)

    def new_caller(
        self, server: ThriftServer, pair: Pair = DEFAULT_PAIR, timeout_s: float = LONG_TIMEOUT_S, service: str = "Shop"
    ) -> int:
        """Create one of the learner's Caller objects for `server`, and return its index in the child process."""
        number = next(self.caller_numbers)
        self.ask("caller", number, server.port, *pair, timeout_s, service)
        return number

    def new_sku(self) -> str:
        return f"sku-{self.run.random.randrange(10**4):04}"

    def must_find(self, caller: int, sentence: str, misconception: str = "", number: int = 1) -> None:
        """Require the Caller's next call to return the item that it requested."""
        sku = self.new_sku()
        self.must_return_item(
            self.attempt("call", caller, "find", sku), [sku, number], sentence=sentence, misconception=misconception
        )

    def must_return_item(self, call: Future, item: list[Any], sentence: str, misconception: str) -> None:
        """Require a finished call to have returned `item`, and not the late reply to an earlier call."""
        got = None if call.exception() else call.result().value
        misconception = "late_reply_taken_for_the_next" if got == ["late", 1] else misconception
        self.must(
            got == item,
            misconception=misconception,
            sentence=sentence,
            expected="Item(sku={!r}, quantity={!r})".format(*item),
            got=call.exception() or call.result(),
            at=call.reply if isinstance(call, ShownCall) else self.last_reply,
        )

    def call_without_retry(self, caller: int, sku: str) -> ShownCall:
        """Make a call and require that it sends one request. Stop waiting as soon as a second request arrives."""
        future = self.begin_call("call", caller, "find", sku)
        self.until(lambda: future.done() or len(self.calls_of("find")) > 1, what="a call to return")
        self.must_not_have_retried("the server closed the connection")
        return future

    def must_not_have_retried(self, cause: str) -> None:
        requests = len(self.calls_of("find"))
        self.must(
            requests,
            misconception="",
            sentence="your Caller did not send its request",
            at=self.last_reply,
            requirement=3,
        )
        self.must(
            requests == 1,
            misconception="calls_again_without_a_reply",
            sentence=f"{cause}, and your Caller sent the request again",
            expected="1 request",
            got=f"{requests} requests",
            at=self.last_sent(about="find("),
        )

    def must_send_request(self, server: ThriftServer, call: ShownCall) -> None:
        """Wait for the first request, unless the call raises. After a timeout, the request may still be in flight."""

        def has_raised() -> object:
            return call.done() and call.exception() and "timeout" not in str(call.exception())

        self.until(lambda: server.detected_pairs or has_raised(), what="your Caller to send a request")
        if not server.detected_pairs:
            self.value_of(call, "call")

    @starts_lane()
    @situation("a Caller for each combination of protocol and transport", requirement=3)
    def prompt_replies(self) -> None:
        self.call_with_each_pair(UNTESTED_TIMEOUT_S, delay_s=0)
        self.call_another_service(UNTESTED_TIMEOUT_S, (7, 2, "3.5"))

    @situation("sequential calls with each protocol and transport, starting with a slow reply", requirement=3)
    def sequential_calls(self) -> None:
        self.call_with_each_pair(LONG_TIMEOUT_S, delay_s=SLOW_REPLY_S)
        self.call_another_service(LONG_TIMEOUT_S, (0, 2, "0.0"), (7, 0, "CannotCalculate"), (7, 2, "3.5"))

    def call_with_each_pair(self, timeout_s: float, delay_s: float) -> None:
        """Make a series of calls with each protocol and transport, and delay the first reply of each series."""
        for pair in PAIRS:
            self.story()
            held = self.wire.stop_at(self.calling("find"))
            with self.new_server(pair) as server:
                caller = self.new_caller(server, pair, timeout_s)
                first = self.begin_call("call", caller, "find", "first")
                self.must_send_request(server, first)
                must_use_pair(self, server.detected_pairs[-1], pair, who="your Caller")
                self.within(delay_s, first.done)
                self.let_go(held)
                self.until(first.done, what="the first call to return")
                got = None if first.exception() else first.result().value
                slow = f" that took {delay_s} s, although timeout_s was {timeout_s:g}" if delay_s else ""
                sentence = f"your Caller did not return a reply{slow}"
                misconceptions = {"seconds_for_milliseconds": "timeout" in str(first.exception())}
                self.must(
                    got == ["first", 1],
                    misconception=misconceptions,
                    sentence=sentence,
                    expected="the reply",
                    got=first.exception() or first.result(),
                    at=first.reply,
                )
                for _ in range(3):
                    self.must_find(caller, sentence="a call on a healthy connection did not return the requested item")
                self.ask("call", caller, "note", "sold")
                self.must(
                    self.happens(lambda: self.calls_of("note")),
                    misconception="",
                    sentence='call("note", "sold") did not call the note method on the server',
                    expected="note('sold')",
                    got="no such call",
                    at=self.last_reply,
                )
                self.must_find(caller, sentence="a call after a oneway call did not return the requested item")
                self.ask("close", caller)
                self.must(
                    len(server.connections) == 1,
                    misconception="connection_per_call",
                    sentence=(
                        f"your Caller opened {len(server.connections)} connections for a series of successful calls"
                    ),
                    expected="1 connection",
                    at=": find(",
                )

    def call_another_service(self, timeout_s: float, *divisions: tuple[int, int, str]) -> None:
        """Call a method that has several arguments. Each division has two operands and the expected outcome."""

        def calculate(*arguments: int) -> float:
            self.passes(format_call("calculate", arguments), "calculate", *arguments, peer="server")
            operation, left, right = arguments
            if not right:
                raise self.api.CannotCalculate(operation=operation, reason="division by zero")
            return left / right

        pair = self.run.random.choice(PAIRS)
        with ThriftServer(self.api.Calculator.Processor(SimpleNamespace(calculate=calculate)), pair) as server:
            caller = self.new_caller(server, pair, timeout_s, "Calculator")
            for left, right, expected in divisions:
                self.story()
                call = self.attempt("call", caller, "calculate", self.api.Operation.DIVIDE, left, right)
                requests = len(self.calls_of("calculate"))
                got = None if call.exception() else call.result().value
                is_correct = got == expected if right else bool(call.exception())
                self.must(
                    is_correct and requests == 1,
                    misconception="",
                    sentence="a call to the Calculator service did not send one request and pass on its outcome",
                    expected=f"1 request, then {expected}",
                    got=f"{requests} requests, then {call.exception() or call.result()}",
                    at=self.last_reply,
                    requirement=6 if requests > 1 else 3,
                )

    @situation("two Callers for different servers", requirement=4)
    def callers_for_two_servers(self) -> None:
        new_caller = functools.partial(self.new_caller, timeout_s=UNTESTED_TIMEOUT_S)
        with self.new_server() as one, self.new_server(number=2) as other:
            for number, caller in enumerate([new_caller(one), new_caller(other)], 1):
                sentence = f"the Caller for server {number} did not get its reply from that server"
                self.must_find(caller, sentence=sentence, misconception="connection_of_the_class", number=number)
            new_caller(one)  # This Caller makes no call.
            self.must_find(new_caller(one), sentence="a second Caller for server 1 did not get its reply")
            self.must_have_connections(one, 2, when="two of its three Callers had made a call")

    def must_have_connections(self, server: ThriftServer, count: int, when: str) -> None:
        self.must(
            len(server.connections) == count,
            misconception="",
            sentence=f"a server had accepted {len(server.connections)} connections when {when}",
            expected=f"{count} connections",
            at=": find(",
            requirement=4,
        )

    @situation("a server that does not reply", requirement=5)
    def no_reply(self) -> None:
        held = self.wire.stop_at(self.calling("find"))
        with self.new_server() as server:
            future = self.unanswered_call(self.new_caller(server, timeout_s=UNANSWERED_TIMEOUT_S), UNANSWERED_TIMEOUT_S)
            if held.reached:  # On a busy machine, the call can time out before its request arrives.
                self.must_not_have_retried("the call timed out")
            self.must_have_raised(future)
            held.release()

    def unanswered_call(self, caller: int, timeout_s: float) -> ShownCall:
        """Make a call whose reply is held back, and require it to end."""
        future = self.begin_call("call", caller, "find", "late")
        sentence = f"the server did not reply, and your Caller was still waiting after its {timeout_s:g} s timeout"
        self.must(
            self.happens(future.done),
            misconception="waits_for_ever",
            sentence=sentence,
            expected="an exception",
            got="still waiting",
            at=self.worker,
        )
        return future

    def must_have_raised(self, future: ShownCall) -> None:
        self.must(
            future.exception(),
            misconception="returns_nothing_for_a_timeout",
            sentence="the call timed out, but your Caller returned instead of raising an exception",
            expected="an exception",
            got="none",
            at=future.reply,
        )

    @starts_lane()
    @situation("a reply that arrives after the timeout", requirement=5)
    def reply_after_timeout(self) -> None:
        # JSON is excluded because Thrift's JSON reader loses its position in the stream after a timeout.
        pair = self.run.random.choice([pair for pair in PAIRS if pair[0] != "JSON"])
        with self.excusing_stalls(MAX_STALL_S), self.new_server(pair) as server:
            self.must_recover_from_timeout(server, self.new_caller(server, pair, SHORT_TIMEOUT_S), SHORT_TIMEOUT_S)
            if len(server.connections) > 1:  # A Caller that discards the late reply may keep its connection.
                self.must_have_connections(server, 2, when="one call had timed out, and four more had succeeded")

    def must_recover_from_timeout(self, server: ThriftServer, caller: int, timeout_s: float) -> None:
        """Delay a reply until the call has timed out, and require the next calls to return their own results."""
        held = self.wire.stop_at(self.calling("find"))
        began = time.monotonic()
        future = self.unanswered_call(caller, timeout_s)
        waited_s = time.monotonic() - began
        self.until(lambda: held.reached, what="the request to reach the server")
        self.must_not_have_retried("the call timed out")
        self.must_have_raised(future)
        self.must(
            waited_s > EXPIRED_SHARE * timeout_s,
            misconception="",
            sentence=f"your Caller stopped waiting after {waited_s:.1f} s, although timeout_s was {timeout_s:g}",
            expected=f"{timeout_s:g} s",
            at=future.reply,
            requirement="a call waits for its timeout",
        )
        next_call = self.begin_call("call", caller, "find", "next")
        # A Caller that reuses the connection leaves its request unread behind the held call.
        self.until(lambda: next_call.done() or server.has_unread_data, what="the next call")
        self.let_go(held)
        self.until(next_call.done, what="the next call to return")
        sentence = "a call after the timeout did not return the item that it requested"
        misconception = "keeps_a_broken_connection"
        self.must_return_item(next_call, ["next", 1], sentence=sentence, misconception=misconception)
        for _ in range(3):
            self.must_find(caller, sentence=sentence, misconception=misconception)

    @situation("a server that closes the connection after or instead of a reply", requirement=7)
    def server_closes_connection(self) -> None:
        for last_sku in ("book", CLOSING_SKU):
            self.story()
            with self.new_server() as server:
                server.close_after_reply = last_sku != CLOSING_SKU
                caller = self.new_caller(server)
                self.call_without_retry(caller, last_sku)
                if last_sku != CLOSING_SKU:
                    self.attempt("call", caller, "find", "after-close")  # This call is allowed to fail.
                sentence = "the server closed the connection, and your Caller did not reconnect"
                self.must_find(caller, sentence=sentence, misconception="keeps_a_broken_connection")
        self.break_reused_connections()

    def break_reused_connections(self) -> None:
        """Close and reset connections that have already carried a call, which tempts a client to retry."""
        pair = self.inputs.tell("protocol and transport", self.run.random.choice(PAIRS[1:]))
        with self.new_server(pair) as server:
            caller = self.new_caller(server, pair)
            self.must_find(caller, sentence="the first call did not return the requested item")
            for sku in self.run.random.sample([CLOSING_SKU, RESETTING_SKU], 2):
                self.story()
                future = self.call_without_retry(caller, sku)
                self.must(
                    future.exception(),
                    misconception="",
                    sentence="the connection broke before the reply, but your Caller returned a result",
                    expected="an exception",
                    at=future.reply,
                    requirement=5,
                )
                self.must_find(caller, sentence="a connection broke during a call, and the next call failed too")

    @situation("a server that starts after the first call", requirement=7)
    def server_starts_late(self) -> None:
        # The port is only reserved, because macOS ignores connections to a bound port instead of refusing them.
        [port] = ports.draw(1)
        self._open.callback(ports.give_back, [port])
        server = self.new_server(port=port)
        caller = self.new_caller(server, timeout_s=SHORT_TIMEOUT_S)  # WSL can ignore those to an unbound port too.
        self.wire.show("check: the server has not started yet")
        self.attempt("call", caller, "find", "book")
        with self.excusing_stalls(MAX_STALL_S), server:
            self.wire.note("check: starts the server")
            sentence = "the server was down during the first call, and your Caller still failed after it had started"
            self.must_find(caller, sentence=sentence, misconception="first_failure_sticks")

    @production_case("a call has an argument of the wrong type")
    def unserializable_argument(self) -> None:
        for pair in PAIRS:
            self.story()
            with self.new_server(pair) as server:
                caller = self.new_caller(server, pair)
                self.attempt("call", caller, "find", 7)
                sentence = "a valid call failed after a call whose argument could not be serialized"
                self.must_find(caller, sentence=sentence, misconception="keeps_a_half_written_request")
