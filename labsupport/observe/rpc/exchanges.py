"""Join the observations of gRPC's clients and servers into messages, each with what is known about its fate.

A message has *arrived* if its receiver saw it or reacted to it. It is *lost* if its receiver was observed, and the call
failed without it. Any other message stays unconfirmed. A status that no server is known to have sent is no message,
but an event of the client alone.
"""

from __future__ import annotations

import collections
import dataclasses
import math
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence

from labsupport.observe.rpc.observations import Observation, Step, method_of, service_of
from labsupport.observe.wiretap.events import Caption, Passage, WireEvent

ARRIVED = Passage()
LOST = Passage(is_lost=True)
UNCONFIRMED = Passage(math.inf)
UNOBSERVED_CLIENT = "unwatched client"
NETWORK_FAILURES = ("DEADLINE_EXCEEDED", "UNAVAILABLE")
# gRPC's library never generates these codes itself: https://grpc.io/docs/guides/status-codes/.
SERVER_CODES = (
    "INVALID_ARGUMENT",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "DATA_LOSS",
)

# This returns the lane for a process's name, a server in it and a service. The process is None if it is unobserved.
LaneOf = Callable[[str | None, int, str], str]


@dataclasses.dataclass
class _End:
    """What the client has observed of a call, or a server of one attempt."""

    lane: str
    begin: Observation
    steps: list[Observation] = dataclasses.field(default_factory=list)

    def all(self, step: Step) -> list[Observation]:
        return [each for each in self.steps if each.step == step]

    @property
    def status(self) -> Observation | None:
        return next(iter(self.all("status")), None)

    @property
    def code(self) -> str:
        return _label(self.status.text) if self.status else ""

    @property
    def ended_at(self) -> float:
        return self.status.at if self.status else math.inf


def exchanges(
    observed: Iterable[tuple[str, Observation]], proxies: Mapping[int, int], lane_of: LaneOf, blind: Sequence[str] = ()
) -> Iterator[WireEvent]:
    """Yield the messages and the local events of all calls.

    Args:
        observed: The observations, each with the name of its process.
        proxies: The port to which each proxy's port leads.
        blind: The processes that may have received more than they have reported.
    """
    listeners: dict[int, tuple[str, int]] = {}
    targets: dict[str, tuple[int, tuple[str, int] | None]] = {}
    calls: dict[str, dict[str, _End]] = collections.defaultdict(dict)
    for process, each in sorted(observed, key=lambda pair: pair[1].at):
        if each.step == "listen" and each.port:
            listeners[each.port] = (process, each.server)
        elif each.step == "begin":
            calls[each.call][each.attempt] = _End(lane_of(process, each.server, each.service), each)
            if not each.attempt:
                port = _behind_proxies(each.port, proxies)
                targets[each.call] = (port, listeners.get(port))
        elif end := calls[each.call].get(each.attempt):
            end.steps.append(each)
    reached = {targets[call][0]: end.lane for call in targets for attempt, end in calls[call].items() if attempt}
    for call, ends in calls.items():
        client = ends.pop("", None)
        if client is None:
            for attempt in ends.values():
                yield from _seen_by_server(attempt)
        # A server discards a request unread if the call's cancellation arrives with it.
        elif attempts := [end for end in ends.values() if end.steps or end.begin.at < client.ended_at]:
            yield from _seen_by_both(client, attempts)
        else:
            port, listener = targets[call]
            service = service_of(client.begin.text)
            if listener:
                yield from _seen_by_client(client, lane_of(*listener, service), listener[0] not in blind)
            else:
                yield from _seen_by_client(client, (port and reached.get(port)) or lane_of(None, port, service), False)


def _behind_proxies(port: int, proxies: Mapping[int, int]) -> int:
    for _ in proxies:
        port = proxies.get(port, port)
    return port


def _seen_by_server(server: _End) -> Iterator[WireEvent]:
    for step in server.steps:
        if step.step != "unsent" and step.text != "OK":
            yield _message(UNOBSERVED_CLIENT, server.lane, step, ARRIVED if step.step == "request" else UNCONFIRMED)


def _seen_by_client(client: _End, server: str, is_server_observed: bool) -> Iterator[WireEvent]:
    requests = client.all("request")
    replies = client.all("response") + client.all("status") * (client.code in SERVER_CODES)
    has_reacted = bool(replies) or client.code == "OK"
    is_unconnected = client.status and not (client.begin.is_connected or client.status.is_connected)
    failures = client.all("unsent") or (client.all("status") if is_unconnected else [])
    if failures and not has_reacted:
        call = requests[0].text if requests else method_of(client.begin.text)
        yield _local(client.lane, failures[0].at, f"{call} fails with {_label(failures[0].text)}")
        return
    for request in requests:
        if has_reacted:  # A server can reply before it has read the rest of a stream.
            fate = ARRIVED if request is requests[0] else UNCONFIRMED
        else:
            fate = LOST if is_server_observed and client.code in NETWORK_FAILURES else UNCONFIRMED
        yield _message(client.lane, server, request, fate)
    for reply in replies:
        yield _message(client.lane, server, reply, ARRIVED)
    if client.code not in ("", "OK", *SERVER_CODES):
        yield _local(client.lane, client.ended_at, client.code)


def _seen_by_both(client: _End, attempts: Sequence[_End]) -> Iterator[WireEvent]:
    for server, retry in zip(attempts, [*attempts[1:], None], strict=True):
        yield from _requests(client, server, is_retry=server is not attempts[0])
        yield from _replies(client, server, retry)
    if client.code not in ("", "OK") and not _has_status_of(client, attempts[-1]):
        yield _local(client.lane, client.ended_at, client.code)


def _requests(client: _End, server: _End, is_retry: bool) -> Iterator[WireEvent]:
    read = len(server.all("request")) or len(server.all("status"))  # A server can reject a request unread.
    is_late = server.begin.at > client.ended_at
    for index, request in enumerate(client.all("request")):
        # gRPC's own retries happen below the client's observer, so only the server knows their time.
        at = max(request.at, server.begin.at) if is_retry else request.at
        if index < read or not is_retry:
            sent = request._replace(at=at, text=request.text + " (delayed)" * is_late)
            yield _message(client.lane, server.lane, sent, ARRIVED if index < read else UNCONFIRMED)
    if is_late:
        yield _local(server.lane, server.begin.at, f"the delayed {method_of(server.begin.text)} arrives")


def _replies(client: _End, server: _End, retry: _End | None) -> Iterator[WireEvent]:
    sent = server.all("response")
    received = [] if retry else client.all("response")
    # The client may simply not have read the rest of a stream.
    is_rest_lost = bool(retry or client.code in NETWORK_FAILURES) and not client.begin.is_streamed
    for index, response in enumerate([*sent, *received[len(sent) :]]):
        if index < len(received):
            yield _message(client.lane, server.lane, response, ARRIVED)
        elif server.code in ("", "OK") or client.begin.is_streamed:  # An error replaces a single response.
            yield _message(client.lane, server.lane, response, LOST if is_rest_lost else UNCONFIRMED)
    if server.status and server.code != "OK":
        # gRPC retries after a status or a broken connection. It hides that status, so none is known to be lost.
        has_arrived = retry.begin.connection == server.begin.connection if retry else _has_status_of(client, server)
        yield _message(client.lane, server.lane, server.status, ARRIVED if has_arrived else UNCONFIRMED)
    for unsent in server.all("unsent"):
        yield _local(server.lane, unsent.at, "too late to reply")


def _has_status_of(client: _End, server: _End) -> bool:
    if not (client.status and server.status):
        return False
    return client.status.text == server.status.text and server.ended_at <= client.ended_at


def _label(text: str) -> str:
    return re.split(r"[ (]", text)[0]


def _message(client: str, server: str, step: Observation, fate: Passage) -> WireEvent:
    # A reply with its own `words` is not folded as a repetition, so every failed attempt stays visible.
    words = (step.call, step.attempt) if step.step == "status" or fate is LOST else ()
    caption = Caption(_label(step.text), step.text)
    is_sent = step.step == "request"
    return WireEvent(client, "other", is_sent, "", words, at=step.at, peer=server, caption=caption, passage=fate)


def _local(lane: str, at: float, text: str) -> WireEvent:
    return WireEvent(lane, "local", False, "", at=at, peer="", caption=Caption(text, text))
