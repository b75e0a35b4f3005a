"""Give a `Panel` a system of several parts: spawned processes, servers, proxies and the notebook's own clients."""

from __future__ import annotations

import contextlib
import functools
import itertools
import threading
import time
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any

from labsupport.errors import LabError, LearnerError
from labsupport.observe.traffic import Direction, Traffic
from labsupport.processes import widget_callbacks
from labsupport.services.lifecycle.base import Service, running_services
from labsupport.services.lifecycle.node import ServiceNode
from labsupport.services.network.proxy import Proxy
from labsupport.view.charts.readings import MAX_AGE_S, numbered
from labsupport.view.panels.cluster_map import Row
from labsupport.view.panels.panel_targets import HEARTBEAT_BYTES, VITALS_INTERVAL_S, Target
from labsupport.view.panels.parts import TICK_S, ClientPart, Part, ProcessPart, ProxyPart, ServerPart
from labsupport.view.panels.system_map import Box, Dot, SystemMap, UprightMap, Wire

DOT_LIFETIME_S = 0.8
LABEL_LIFETIME_S = 3.0
CLIENT_TIMEOUT_S = 10.0  # The end of an experiment waits this long for all the calls that are in progress.

_open: list[SystemTarget] = []
_dot_numbers = itertools.count()


def offer(process: Any) -> bool:
    """Give a new process to the open panels, and return whether its box replaces its card.

    It takes over the boxes with its name. Otherwise it gets a new box in an experiment that keeps running, and in the
    newest panel if a widget's callback has spawned it. A cell also shows the card.
    """
    takers = [target for target in _open.copy() if isinstance(target.parts.get(process.name), ProcessPart)]
    for target in takers:
        target.parts[process.name].subject = process
    is_from_callback = widget_callbacks.is_running()
    newest = _open[-1:] if is_from_callback and not takers else []
    for target in _open.copy():
        if target not in takers and (target.takes_any_process or target in newest):
            target.add(process)
    return is_from_callback and bool(_open)


class SystemTarget(Target):
    """The adapter for a list of columns, each of which is a part or a list of parts."""

    def __init__(self, system: Sequence[Any]) -> None:
        super().__init__(system)
        self.parts: dict[str, Part] = {}
        self.takes_any_process = False
        self.unfinished: list[str] = []  # These clients were still in a call when `reset` stopped waiting.
        self._handed_over: list[Any] = []
        self._places: dict[str, tuple[int, float]] = {}
        self._labeled: set[str] = set()  # A request in these boxes would be mistaken for their reading.
        self._seen = Traffic()
        self._dots: list[tuple[float, Dot]] = []
        self._polled_at = self._troubled_at = time.monotonic()
        self._bytes: Counter[Direction] = Counter()
        self._closed = threading.Event()
        self._restarting = threading.Lock()
        columns = [column for each in system if (column := list(self._parts_of(each)))]
        if not columns:
            raise LearnerError("This panel has no parts.", do="list some, as in Panel([server, process])")
        height = max(map(len, columns))
        for index, column in enumerate(columns):
            for row, part in enumerate(column):
                self._place(part, index, row + (height - len(column)) / 2)
        self._services = list(dict.fromkeys(part.subject.service for part in self._of(ServerPart)))
        self._network = next((each for each in self._services if getattr(each, "partitions", False)), None)

    def start(self) -> None:
        for part in self.parts.values():
            part.thread.start()
        for part in self._of(ProcessPart):
            part.subject._hide_card()
        self._seen.start()
        self.poll()
        _open.append(self)
        threading.Thread(target=self._follow_roles, name="panel-roles", daemon=True).start()

    # Layout

    def _parts_of(self, item: Any) -> Iterator[Part]:
        if isinstance(item, Service):
            item = item.nodes
        if isinstance(item, list | tuple | dict):
            for each in item.values() if isinstance(item, dict) else item:
                yield from self._parts_of(each)
        elif isinstance(item, ServiceNode):
            yield ServerPart(item.name if len(item.service._nodes) > 1 else item.service.pin.title, item)
        elif isinstance(item, Proxy):
            yield ProxyPart("network", item)
        elif hasattr(type(item), "_glance"):
            yield ProcessPart(item.name, item)
        elif callable(item) and not isinstance(item, type):
            yield ClientPart(item, self._seen)
        else:
            raise LearnerError(
                f"A panel has no box for this {type(item).__name__}.",
                do="list started servers, processes that spawn has returned, proxies and functions",
            )

    def _place(self, part: Part, column: int, row: float) -> None:
        part.name = numbered(part.name, self.parts)
        if isinstance(part, ServerPart | ProxyPart):
            self._seen.servers[part.subject.port] = part.name
        # Other threads iterate over these dictionaries, so they are replaced and not changed.
        self._places = self._places | {part.name: (column, row)}
        self.parts = self.parts | {part.name: part}

    def add(self, process: Any) -> None:
        """Give a process a free place beside those that run the same function, or else a new column."""
        function = process._call.function_name
        like = [part for part in self._of(ProcessPart) if part.subject._call.function_name == function]
        columns, rows = zip(*self._places.values(), strict=True)
        column = self._places[like[0].name][0] if like else max(columns) + 1
        taken = [row for its_column, row in self._places.values() if its_column == column]
        row = max(taken, default=-1) + 1
        if row > max(rows) and min(taken) >= 1:
            row = min(taken) - 1
        part = ProcessPart(process.name, process)
        part.thread.start()
        self._place(part, column, row)

    def _of(self, kind: type) -> list[Any]:
        return [part for part in self.parts.values() if isinstance(part, kind)]

    def client(self, function: Callable[[], Any]) -> ClientPart | None:
        """Return the box of a function, if it has one."""
        return next((part for part in self._of(ClientPart) if part.subject == function), None)

    # State

    @property
    def title(self) -> str:
        return "Live system"

    @property
    def is_running(self) -> bool:
        return not self._closed.is_set()

    @property
    def has_links(self) -> bool:
        return self._network is not None

    @property
    def network(self) -> Any:
        return self._network

    @property
    def has_settled(self) -> bool:
        """Whether all servers have been running for so long that they explain no failed reading."""
        if any(part.state != "running" for part in self._of(ServerPart)):
            self._troubled_at = time.monotonic()
        return time.monotonic() - self._troubled_at > MAX_AGE_S

    @property
    def broken_clients(self) -> list[str]:
        """The repeated functions that fail because of their own code."""
        is_cut = bool(self._network and self._network.cuts)
        has_fault = is_cut or any(part.is_impaired for part in self.parts.values())
        return [part.name for part in self._of(ClientPart) if part.is_repeated and part.is_broken(has_fault)]

    def rows(self) -> list[Row]:
        return [Row(box.name, box.state, box.role, more="".join(box.lines[-1:])) for box in self.boxes({})]

    def boxes(self, readings: Mapping[str, Any]) -> list[Box]:
        """Return the boxes. One shows the string that `readings` has for it, or its output, or its latest request."""
        boxes = [part.box() for part in self.parts.values()]
        requests = sorted((seen, ends) for ends, seen in self._seen.latest.copy().items() if seen and not seen.is_reply)
        for box in boxes:
            if isinstance(readings.get(box.name), str) and not box.error:
                box.lines = readings[box.name].splitlines()
                self._labeled.add(box.name)
            elif not box.lines and box.state == "running" and box.name not in self._labeled:
                box.lines = [seen.text for seen, ends in requests if box.name in ends and seen.text][-1:]
            elif box.kind == "client" and box.lines and box.lines[-1].startswith("✗"):
                box.lines = box.lines[-1:]  # A single line is wrapped, so that all of the error can be read.
        return boxes

    def poll(self) -> None:
        for part in self._of(ProcessPart):
            for step in part.new_grpc_steps():
                self._seen.see_call(part.name, step)
        if self._network:
            previous = self._bytes
            self._bytes = self._network.traffic
            for ends, size in (self._bytes - previous).items():
                if size >= HEARTBEAT_BYTES:
                    self._seen.see(*ends)
        now = time.monotonic()
        for ends, seen in self._seen.latest.copy().items():
            if seen and self._polled_at < seen.at <= now and self._joins_boxes(ends):
                # A dot keeps its position in the list, because the browser would otherwise start its motion again.
                free = (index for index, (at, _) in enumerate(self._dots) if now - at > DOT_LIFETIME_S)
                index = next(free, len(self._dots))
                self._dots[index : index + 1] = [(now, Dot(f"lab-dot-{next(_dot_numbers)}", ends, seen.is_reply))]
        self._polled_at = now

    def _joins_boxes(self, ends: Direction) -> bool:
        return len(self.parts.keys() & ends) == 2

    def _follow_roles(self) -> None:
        """Query the roles in clusters. This has its own thread, because a node may take long to respond."""
        while clusters := [service for service in self._services if service.size > 1]:
            for service in clusters:
                with contextlib.suppress(LabError):
                    vitals = service.vitals()
                    for part in self._of(ServerPart):
                        if part.subject.service is service:
                            part.role = vitals[part.subject.name].role if part.subject.name in vitals else ""
            if self._closed.wait(VITALS_INTERVAL_S / 2):
                return

    def wires(self) -> list[Wire]:
        """Return the links that can be cut, and then the connections that have been observed."""
        wires = {}
        members = [part.name for part in self._of(ServerPart) if part.subject.service is self._network]
        for ends in itertools.combinations(members, 2):
            wires[frozenset(ends)] = Wire(ends, "", bool({ends, ends[::-1]} & self.network.cuts))
        latest = self._seen.latest.copy()
        since = time.monotonic() - LABEL_LIFETIME_S
        for ends in filter(self._joins_boxes, latest):
            both = (latest[ends], latest.get(ends[::-1]))
            recent = [seen for seen in both if seen and not seen.is_reply and seen.at > since]
            wires.setdefault(frozenset(ends), Wire(ends, max(recent).text if recent else "", None))
        # A client of the notebook connects for each call, so it has left the servers that it no longer talks to.
        active = {name for wire in wires.values() if wire.label for name in wire.ends}
        clients = active.intersection(part.name for part in self._of(ClientPart))
        return [wire for wire in wires.values() if wire.label or clients.isdisjoint(wire.ends)]

    def picture(self, boxes: Sequence[Box], clickable: bool, is_narrow: bool = False) -> str:
        """Return the map as HTML."""
        dots = [dot if time.monotonic() - at <= DOT_LIFETIME_S else None for at, dot in self._dots]
        wires = self.wires()
        layout = UprightMap if is_narrow else SystemMap
        return layout(self._places, clickable).html(boxes, wires, dots)

    # Commands

    def dispatch(self, name: str, work: Callable[[], None]) -> None:
        if name in self.parts:
            self.parts[name].submit(work)
        else:
            work()

    def apply(self, action: str, name: str) -> None:
        if name not in self.parts:
            raise LearnerError(f"There is no part {name!r}.", do=f"choose from {', '.join(self.parts)}")
        self.parts[name].apply(action)

    def restart_everything(self, execute: Callable[[str, str], None]) -> None:
        """Repair the servers, and then restart every process. One that looks healthy may have lost its connection."""

        def repair(part: Part, done: threading.Event) -> None:
            if isinstance(part, ProcessPart) or part.state == "stopped":
                execute("restart", part.name)
            elif part.state == "paused":
                execute("resume", part.name)
            done.set()

        with self._restarting:
            if self._network:
                self._network.heal()
            for kind in (ServerPart, ProcessPart):
                repairs = {part: threading.Event() for part in self._of(kind)}
                for part, done in repairs.items():
                    part.submit(functools.partial(repair, part, done))
                while not all(done.is_set() for done in repairs.values()):
                    if self._closed.wait(0.05):
                        return

    def close(self) -> None:
        self._closed.set()
        _open.remove(self)
        self._seen.close()
        for part in self.parts.values():
            part.close()
        for part in self._of(ProcessPart):  # A restart that is in progress must not outlive `clean_up`.
            part.thread.join()

    def discard_hidden(self) -> None:
        """Stop the processes whose cards have given way to their boxes."""
        for part in self._of(ProcessPart):
            if part.subject._is_in_panel:
                part.subject._discard()

    def hand_over(self, successor: SystemTarget) -> None:
        """Leave the processes and proxies that another panel also shows to that panel."""
        self._handed_over = [part.subject for part in successor.parts.values()]

    def reset(self) -> None:
        """Let the calls in progress finish, stop the processes and proxies, and repair the servers."""
        try:
            self._finish_calls()
        finally:
            self.unfinished = [part.name for part in self._other_clients() if part.is_in_call]
            for part in self._own(ProcessPart):
                part.subject._discard()
            for part in self._own(ProxyPart):
                part.subject.close()
            self._repair_servers()

    def _finish_calls(self) -> None:
        """Wait for the clients, while the parts that they may need still run.

        A call is never aborted, because even one that is blocked may be in the middle of a job.
        """
        threads = [part.thread for part in self._other_clients()]
        for thread in threads:
            thread.join(TICK_S)
        if not any(thread.is_alive() for thread in threads):
            return
        for part in self._own(ProcessPart):
            if part.state == "paused":  # It will never reply. If it were resumed, it could take a job and lose it.
                part.subject._discard()
        for part in self._own(ProxyPart):
            if not part.subject.closed:
                part.subject.heal()
        self._repair_servers()
        deadline = time.monotonic() + CLIENT_TIMEOUT_S
        for thread in threads:
            thread.join(max(0.0, deadline - time.monotonic()))

    def _other_clients(self) -> list[ClientPart]:
        """Return the clients, except for one that is itself ending the experiment."""
        return [part for part in self._of(ClientPart) if part.thread is not threading.current_thread()]

    def _own(self, kind: type) -> list[Any]:
        return [part for part in self._of(kind) if part.subject not in self._handed_over]

    def _repair_servers(self) -> None:
        for part in self._of(ServerPart):
            part.thread.join()
        for service in self._services:
            if service in running_services():
                service.recover()
