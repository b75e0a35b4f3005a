"""Draw the messages that a cell's unchanged client code exchanges with the lesson's servers."""

from __future__ import annotations

import contextlib
import dataclasses
import linecache
import math
import re
import sys
import time
from collections.abc import Iterator
from types import FrameType

from labsupport.kernel import hooks as kernel_hooks
from labsupport.observe.child import Child
from labsupport.observe.idleness import IdleTimer, is_work
from labsupport.observe.kernel_tap import kernel_tap
from labsupport.observe.record.experiment import record_of
from labsupport.observe.rerouting import NATIVE_CLIENTS, rerouting
from labsupport.observe.wiretap import DECODERS, WireEvent
from labsupport.observe.wiretap.lenient import MAX_MESSAGES, Messages, running_servers
from labsupport.processes import widget_callbacks
from labsupport.processes.notebook_kernel import ipython_shell
from labsupport.services.lifecycle.base import running_services
from labsupport.services.network.proxy import CLIENT
from labsupport.services.network.relay import TcpLink
from labsupport.view.workbench import MessageDiagram
from labsupport.workbench import lanes, postgres_bypasses
from labsupport.workbench.bypasses import OlderConnections, bypasses
from labsupport.workbench.client_names import variables
from labsupport.workbench.grpc_watch import GrpcWatch
from labsupport.workbench.housekeeping import without_housekeeping
from labsupport.workbench.process import Process, spawned, start_observers

# After the cell, watching continues until nothing new has happened for this long, so that the replies are drawn too.
SETTLED_S = 0.25
MAX_SETTLING_S = 5.0

_active: list[Watch] = []


def watch_messages() -> Watch:
    """Draw the messages between the rest of this cell and the lesson's servers, when the cell ends.

    The diagram includes the processes that `spawn` has started, and gRPC calls. A note names what it cannot show, such
    as a connection from a cell that was not watched. To watch only some lines, or outside a notebook, use `with`.

    Thrift, Kafka's `AdminClient` and programs that you start with `subprocess` are not drawn. `grpc.aio` gets only a
    note, as does a PostgreSQL client that connects in C without passing its address to `psycopg.connect`. Handshakes,
    heartbeats, and RabbitMQ's successful declarations and closings appear only under *Step through the run*. The cell
    reaches the servers through a proxy in the kernel, so do not measure latency in it.

    A gRPC call is observed at both ends if its server runs in the kernel or in a spawned process. "Lost" then means
    that the call failed, and the receiver had not got the message when the cell ended. "Not seen to arrive" means that
    only the sending was observed, as when the server is paused or is another program. A mark on the client's lane, such
    as `DEADLINE_EXCEEDED`, is a status that no server was seen to send. "Too late to reply" marks a handler that
    finished after its call had ended.

    An observed call carries the extra metadata `labsupport-call`. A retry by gRPC's own policy is drawn only if it
    reaches an observed server. A stream that the kernel opened in an earlier cell is not observed in the kernel.

    >>> import redis
    >>> from labsupport import Redis, watch_messages
    >>> with Redis() as server, watch_messages() as watch:
    ...     store = redis.Redis.from_url(server.url)
    ...     visits = store.incr("visits")
    >>> watch.messages
    ['store -> Redis: INCRBY visits 1', 'Redis -> store: 1']
    """
    _end_active()
    return Watch(sys._getframe(1))


class Watch:
    """What `watch_messages` has seen. The attributes are filled when the cell or the `with` block ends.

    Attributes:
        messages: One line for each arrow of the diagram, and for each mark of a gRPC call, such as a timeout.
        notes: What could not be shown.
    """

    def __init__(self, caller: FrameType) -> None:
        self.messages: list[str] = []
        self.notes: list[str] = []
        self._diagram: MessageDiagram | None = None
        self._namespace = caller.f_globals
        self._tap = tap = kernel_tap()
        self._router = lanes.LaneRouter(tap, self._namespace)
        self._earlier = spawned()
        self._started: list[Process] = []
        words = set(re.findall(r"\w+", "".join(linecache.getlines(caller.f_code.co_filename))))
        self._older = OlderConnections(self._namespace, words)
        self._postgres = postgres_bypasses.PostgresBypasses(each.pid for each in self._earlier if each.running)
        self._grpc = GrpcWatch()
        self._began = time.monotonic()
        schemes = {server.scheme for server in running_servers().values()}
        schemes |= {
            scheme for scheme, (library, _) in NATIVE_CLIENTS.items() if library in sys.modules or library in words
        }
        tap.undecoded = {link: reason for link, reason in tap.undecoded.copy().items() if link in tap.links}
        self._carried = {link: _carried_bytes(link) for link in tap.undecoded.copy()}
        tap.proxies = {proxy for proxy in tap.proxies.copy() if not proxy.closed}
        tap.shown = Messages()
        with contextlib.ExitStack() as hooks:
            hooks.enter_context(self._postgres.observing())
            hooks.enter_context(rerouting(self._router, schemes, self._namespace))
            hooks.enter_context(self._grpc.observing())
            hooks.enter_context(self._older.observing())
            start_observers.append(self._started.append)
            hooks.callback(start_observers.remove, self._started.append)
            self._hooks = hooks.pop_all()
        self._is_in_callback = widget_callbacks.is_running()
        _active.append(self)
        if shell := ipython_shell():
            kernel_hooks.add(shell, kernel_hooks.AfterCell.WATCHED_MESSAGES, _end_active)

    def __enter__(self) -> Watch:
        return self

    def __exit__(self, *_: object) -> None:
        self._end()

    def __repr__(self) -> str:
        return self._diagram.text() if self._diagram else "Watching messages"

    def _ipython_display_(self) -> None:
        from IPython.display import display

        if self._diagram:
            display(self._diagram)

    def _end(self) -> None:
        if self not in _active:
            return
        _active.remove(self)
        with self._hooks, contextlib.suppress(KeyboardInterrupt):
            self._settle()
        tap = self._tap
        seen = tap.shown
        # A cell that runs again replaces the processes of its previous run, which do not belong in the diagram.
        names = {process.name for process in self._started}
        processes = dict.fromkeys([*(each for each in self._earlier if each.name not in names), *self._started])
        children = [child for process in processes for child in process._call.answer.children]
        tap.shown = Messages(0)
        self._follow_through_proxies(seen)
        calls = self._grpc.events(children, [process.name for process in processes if process._is_paused])
        messages = lanes.with_distinct_servers(seen, tap, variables(self._namespace))
        messages = self._titled(sorted([*messages, *calls], key=lambda event: event.at), children)
        list.extend(tap.shown, messages)
        record = record_of("The cell's messages", tap, children, self._began)
        tap.shown.clear()
        self.messages = MessageDiagram(record).messages()
        self.notes = list(dict.fromkeys([*self._notes(seen.is_cut or self._grpc.is_cut, children), *self.notes]))
        others = {child.name for child in children}
        first = next((event.who for event in messages if not event.is_routine and event.who not in others), "")
        self._diagram = MessageDiagram(record if self.messages else None, self.notes, first)
        for process in spawned():
            process._refresh()
        if ipython_shell():
            self._ipython_display_()

    def _settle(self) -> None:
        timer = IdleTimer(self._tap.shown)
        deadline = time.monotonic() + MAX_SETTLING_S
        while timer.idle_s < SETTLED_S and time.monotonic() < deadline:
            if not self._tap.closed:
                self._tap.call(lambda: None)  # A process may be asleep only because it is waiting for the tap.
            timer.wait(process.pid for process in spawned() if process.running)
        if timer.idle_s < SETTLED_S and any(process.running for process in spawned()):
            self.notes.append("The processes may still be working, and their later messages are not shown.")

    def _follow_through_proxies(self, messages: list[WireEvent]) -> None:
        """Correct the fate of the servers' messages that passed the tap, but not the faulty proxy after it."""
        for proxy in self._tap.proxies.copy():
            if not (proxy._first_fault or proxy.peers):
                continue
            self.notes.append("A request through the proxy is shown only once it has reached the server.")
            rule = proxy.rules[CLIENT]
            is_only_slow = (rule.latency_ms or rule.kb_per_s) and not (rule.silent or proxy.closed)
            for event in messages:
                if not event.sent and proxy._has_withheld(*event.origin):
                    if is_only_slow:
                        event.passage.ended_at = math.inf
                    else:
                        event.passage.is_lost = True

    def _titled(self, messages: list[WireEvent], children: list[Child]) -> list[WireEvent]:
        """Return the messages under their lanes' titles, without idle clients and processes that have been replaced."""
        began = {child.name: child.began for child in reversed(children)}
        self.notes += [
            f"The messages of the earlier process {event.who}, which this cell replaced, are not shown."
            for event in messages
            if self._began <= event.at < began.get(event.who, 0) and (is_work(event) or event.kind == "reply")
            if not event.is_routine
        ]
        messages = [event for event in messages if event.at >= max(self._began, began.get(event.who, 0))]
        messages = without_housekeeping(messages)
        titles = lanes.titles(event for event in messages if not event.is_routine)
        return [
            dataclasses.replace(event, who=titles[event.who], peer=titles.get(event.peer, event.peer))
            for event in messages
            if event.who in titles
        ]

    def _notes(self, is_cut: bool, children: list[Child]) -> Iterator[str]:
        if is_cut:
            yield f"There were more than {MAX_MESSAGES:,} messages, and the later ones are not shown."
        else:
            for link, reason in self._tap.undecoded.copy().items():
                if _carried_bytes(link) != self._carried.get(link):
                    yield f"{reason}, so its later messages are not shown."
        yield from self._grpc.notes
        postgres = postgres_bypasses.TITLE
        older = self._older.used_servers(measured=[postgres] * self._postgres.can_count)
        older += [postgres] * self._postgres.has_used_older
        for title in older:
            yield f"An earlier cell's connection to {title} is not shown. To see its messages, connect in this cell."
        yield from self._postgres.notes(children, is_silent=not (self.messages or postgres in older))
        for child in children:
            titles = {server.title for server in bypasses(child.pid).values()} if child.running else set()
            for title in sorted(titles - {postgres}):
                yield f"{child.name}'s connection to {title} is not shown. Spawn it after the server has started."
        if self._router.has_other_ports or self._postgres.has_other_ports:
            yield "A connection is not shown, because it does not lead directly to a broker or store of the lesson."
        servers = running_servers()
        for service in running_services():
            if (service.scheme or service.pin.system) not in DECODERS:
                yield f"The messages of {service.title}'s own processes are not shown."
            elif any(node.port not in servers for node in service._nodes):
                yield f"The messages of {service.title} are not shown, because it runs on another machine."


def _carried_bytes(link: TcpLink) -> int:
    return link.near.received_bytes + link.far.received_bytes


def _end_active(cell_result: object = None) -> None:
    for watch in list(_active):
        watch._end()


def _end_after_callback() -> None:
    if any(watch._is_in_callback for watch in _active):  # A click must not end the watch of a running cell.
        _end_active()


widget_callbacks.end_observers.append(_end_after_callback)
