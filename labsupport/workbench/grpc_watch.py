"""Collect the gRPC calls of a watched cell from the kernel and from the spawned processes."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Iterator, Sequence

from labsupport.observe.child import Child
from labsupport.observe.rpc.aio import reporting_aio
from labsupport.observe.rpc.client import reporting_clients
from labsupport.observe.rpc.exchanges import exchanges
from labsupport.observe.rpc.observations import ALWAYS, Observation
from labsupport.observe.rpc.server import reporting_servers
from labsupport.observe.wiretap import WireEvent
from labsupport.services.network.proxy import recording_routes
from labsupport.workbench import lanes
from labsupport.workbench.driver import GRPC_STEP, MAX_GRPC_STEPS

NOTES = {
    "aio": "The clients and servers of grpc.aio are not observed, so their messages may be missing.",
    "unsupported": "gRPC calls are not shown, because this version of grpcio cannot be observed.",
}


class GrpcWatch:
    """The gRPC calls of one watched cell.

    Attributes:
        is_cut: Whether a process has reached its limit of reports. `events` sets this.
        notes: What could not be observed. `events` sets this too.
    """

    def __init__(self) -> None:
        self.is_cut = False
        self.notes: list[str] = []
        self._gaps: set[str] = set()
        self._own: list[Observation] = []
        self._proxies: dict[int, int] = {}
        self._began = self._ended = time.monotonic()

    @contextlib.contextmanager
    def observing(self) -> Iterator[None]:
        """Observe the kernel during the block. A spawned process always reports."""
        with (
            recording_routes(self._proxies),
            reporting_servers(self._add),
            reporting_clients(self._add),
            reporting_aio(self._add),
        ):
            yield
            self._ended = time.monotonic()

    def events(self, children: Sequence[Child], paused: Sequence[str]) -> list[WireEvent]:
        """Return the events of the calls. A request to one of the `paused` processes may be waiting in its socket."""
        reports = [(lanes.KERNEL, self._own)]
        for child in children:
            if not (child.tape and child.tape.has_ended_before(self._began)):
                child.sync()
                reports.append((child.name, [Observation(*each["fields"]) for each in child.heard(GRPC_STEP)]))
        full = [name for name, steps in reports if len(steps) >= MAX_GRPC_STEPS]
        self.is_cut = bool(full)
        observed = [(name, step) for name, steps in reports for step in steps if step.at <= self._ended]
        gaps = self._gaps | {each.step for _, each in observed if each.at >= self._began or each.at == ALWAYS}
        self.notes = [note for step, note in NOTES.items() if step in gaps]
        if "unsupported" in gaps:  # With some steps missing, a message that has arrived could be drawn as lost.
            return []
        return list(exchanges(observed, self._proxies, lanes.grpc_lane, [*full, *paused]))

    def _add(self, observation: Observation) -> None:
        if observation.step in NOTES:
            self._gaps.add(observation.step)
        elif len(self._own) < MAX_GRPC_STEPS:
            self._own.append(observation)
