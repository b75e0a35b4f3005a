"""Draw the messages that a cell's unchanged client code exchanges with the lesson's servers."""

from __future__ import annotations

import contextlib
import dataclasses
import linecache
import os
import re
import sys
import time
from collections.abc import Iterator
from types import FrameType

import grpc
import psutil

from labsupport.node.case_record import MESSAGES
from labsupport.observe.child import Child
from labsupport.observe.grpc_calls import reporting_calls
from labsupport.observe.idleness import IdleTimer, is_work
from labsupport.observe.record.experiment import record_of
from labsupport.observe.rerouting import NATIVE_CLIENTS, rerouting
from labsupport.observe.wiretap import DECODERS, Caption, WireEvent
from labsupport.observe.wiretap.lenient import MAX_MESSAGES, Messages, running_servers
from labsupport.processes.notebook_kernel import ipython_shell
from labsupport.services.lifecycle.base import running_services
from labsupport.services.network.relay import connecting_ports, relayed_descriptors
from labsupport.view.workbench import MessageDiagram
from labsupport.workbench import driver, lanes
from labsupport.workbench.kernel_tap import kernel_tap
from labsupport.workbench.process import Process, spawned, start_observers

# After the cell, watching continues until nothing new has happened for this long, so that the replies are drawn too.
SETTLED_S = 0.25
MAX_SETTLING_S = 5.0
LOCAL_STATUS = re.compile(r"^[^:]*: (UNAVAILABLE|DEADLINE_EXCEEDED|CANCELLED)\b")

_active: list[Watch] = []


def watch_messages() -> Watch:
    """Draw the messages between the rest of this cell and the lesson's servers, when the cell ends.

    The diagram includes the processes that `spawn` has started, and gRPC calls. A note names what it cannot show, such
    as a connection from a cell that was not watched. To watch only some lines, or outside a notebook, use `with`.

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
        messages: One line for each arrow of the diagram.
        notes: What could not be shown.
    """

    def __init__(self, caller: FrameType) -> None:
        self.messages: list[str] = []
        self.notes: list[str] = []
        self._diagram: MessageDiagram | None = None
        self._namespace = caller.f_globals
        self._tap = tap = kernel_tap()
        self._router = lanes.LaneRouter(tap, self._namespace)
        self._older = _bypassed_servers(os.getpid())
        self._earlier = spawned()
        self._started: list[Process] = []
        words = set(re.findall(r"\w+", "".join(linecache.getlines(caller.f_code.co_filename))))
        self._older_stubs = {name: value for name in words if _is_grpc(value := self._namespace.get(name))}
        self._began = time.monotonic()
        schemes = {server.scheme for server in running_servers().values()}
        schemes |= {
            scheme for scheme, (library, _) in NATIVE_CLIENTS.items() if library in sys.modules or library in words
        }
        tap.undecoded = {link: reason for link, reason in tap.undecoded.copy().items() if link in tap.links}
        tap.shown = Messages()
        with contextlib.ExitStack() as hooks:
            hooks.enter_context(rerouting(self._router, schemes, self._namespace))
            hooks.enter_context(reporting_calls(self._show_call, self._router.grpc_lane))
            start_observers.append(self._started.append)
            hooks.callback(start_observers.remove, self._started.append)
            self._hooks = hooks.pop_all()
        _active.append(self)
        if shell := ipython_shell():
            shell.events.register("post_run_cell", _end_active)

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

    def _show_call(self, who: str, peer: str, caption: Caption, sent: bool) -> None:
        self._tap.show_message(who, peer, caption, sent=sent)

    def _end(self) -> None:
        if self not in _active:
            return
        _active.remove(self)
        self._hooks.close()
        with contextlib.suppress(KeyboardInterrupt):
            self._settle()
        tap = self._tap
        seen = tap.shown
        # A cell that runs again replaces the processes of its previous run, which do not belong in the diagram.
        names = {process.name for process in self._started}
        processes = dict.fromkeys([*(each for each in self._earlier if each.name not in names), *self._started])
        children = [child for process in processes for child in process._call.answer.children]
        tap.shown = Messages(0)
        calls = [call for child in children for call in _calls_of(child)]
        list.extend(tap.shown, self._titled([*seen, *calls], children))
        record = record_of("The cell's messages", tap, children, self._began)
        tap.shown.clear()
        self.messages = [
            str(event) for event in (record.events if record else ()) if event.kind in MESSAGES and not event.is_routine
        ]
        self.notes = list(dict.fromkeys([*self._notes(seen.is_cut, children), *self.notes]))
        self._diagram = MessageDiagram(record if self.messages else None, self.notes)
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
        titles = lanes.titles(
            (event.who for event in messages if not event.is_routine), {event.peer for event in messages}
        )
        return [dataclasses.replace(event, who=titles[event.who]) for event in messages if event.who in titles]

    def _notes(self, is_cut: bool, children: list[Child]) -> Iterator[str]:
        if is_cut or any(len(child.heard(driver.GRPC_MESSAGE)) == driver.MAX_GRPC_MESSAGES for child in children):
            yield f"There were more than {MAX_MESSAGES:,} messages, and the later ones are not shown."
        else:
            yield from (
                f"{reason}, so its later messages are not shown." for reason in list(self._tap.undecoded.values())
            )
        has_old_stub = any(self._namespace.get(name) is value for name, value in self._older_stubs.items())
        for title in [*self._older, *["a gRPC server"] * has_old_stub]:
            yield f"An earlier cell's connection to {title} is not shown. To see its messages, connect in this cell."
        for child in children:
            for title in _bypassed_servers(child.pid) if child.running else ():
                yield f"{child.name}'s connection to {title} is not shown. Spawn it after the server has started."
        if any(LOCAL_STATUS.search(message) for message in self.messages):
            yield "gRPC's client library can report this error itself, even if the request never reached the server."
        if self._router.has_other_ports:
            yield "A connection is not shown, because it does not lead directly to a broker or store of the lesson."
        servers = running_servers()
        for service in running_services():
            if (service.scheme or service.pin.system) not in DECODERS:
                yield f"The messages of {service.title}'s own processes are not shown."
            elif any(node.port not in servers for node in service._nodes):
                yield f"The messages of {service.title} are not shown, because it runs on another machine."


def _bypassed_servers(pid: int) -> list[str]:
    """Return the names of the servers to which a process has connections that bypass the tap."""
    servers = running_servers()
    relayed = relayed_descriptors()
    try:
        connections = psutil.Process(pid).net_connections("tcp4")
    except psutil.Error:  # The process has just exited.
        return []
    connecting = connecting_ports() if pid == os.getpid() else set()
    relayed = relayed | relayed_descriptors() if pid == os.getpid() else set()  # A relay may have connected meanwhile.
    ports = {each.raddr.port for each in connections if each.status == "ESTABLISHED" and each.fd not in relayed}
    return sorted({servers[port].title for port in (ports - connecting) & servers.keys()})


def _end_active(cell_result: object = None) -> None:
    for watch in list(_active):
        watch._end()


def _is_grpc(value: object) -> bool:
    return isinstance(value, grpc.Channel) or type(value).__module__.endswith("_pb2_grpc")


def _calls_of(child: Child) -> Iterator[WireEvent]:
    for call in child.heard(driver.GRPC_MESSAGE):
        caption = Caption(call["label"], call["text"])
        yield WireEvent(child.name, "other", call["sent"], "", at=call["at"], peer=call["peer"], caption=caption)
