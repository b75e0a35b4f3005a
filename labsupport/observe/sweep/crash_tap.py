"""Hold one of a program's messages, together with everything that the program sends afterwards.

To the servers, the program has then crashed at that instant, however long the signal takes.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable
from typing import Any

from labsupport.observe.idleness import POLL_INTERVAL_S
from labsupport.observe.sweep.steps import Step, Steps
from labsupport.observe.wiretap import Stop, WireEvent
from labsupport.observe.wiretap.lenient import LenientTap, Messages, Server
from labsupport.services.network.relay import TcpLink

CLOSE_TIMEOUT_S = 3.0
MAX_RUN_MESSAGES = 60_000


class CrashTap(LenientTap):
    """The tap of one run.

    Attributes:
        wanted: Selects the step at which to crash. It is None if no crash lies ahead.
        crash: That step, once it has been reached.
        lets_through: Whether that step itself still arrives.
        entrances: The ports that lead to this tap, directly or through a `Proxy`.
    """

    def __init__(self) -> None:
        super().__init__()
        self.shown = Messages(MAX_RUN_MESSAGES)
        self.steps = Steps()
        self.wanted: Callable[[Step], bool] | None = None
        self.crash: Step | None = None
        self.lets_through = False
        self.entrances: set[int] = set()
        self._all_links: list[TcpLink] = []

    def routes(self, who: str, servers: Iterable[Server]) -> dict[int, int]:
        routes = super().routes(who, servers)
        self.entrances.update(routes.values())
        return routes

    def own_ports(self) -> set[int]:
        """Return the ports from which the tap has connected to the servers."""
        sides = [link.far for link in list(self._all_links) if link.far in link.open_sides]
        return {side.writer.get_extra_info("sockname")[1] for side in sides}

    def is_flood(self, count: int) -> bool:
        return count > MAX_RUN_MESSAGES / 3  # A quick poller must be followed for the whole recovery time.

    def is_over(self, who: str) -> bool:
        return self._mark()() and super().is_over(who)  # A connection may still be waiting to be accepted.

    def drop_and_disconnect(self, who: str) -> None:
        """Drop the held messages, and wait until the servers have read all earlier ones and closed the connections."""
        deadline = time.monotonic() + CLOSE_TIMEOUT_S
        while not self.is_over(who) and time.monotonic() < deadline:
            for stop in list(self._stops):
                self.call(stop.cut)
            time.sleep(POLL_INTERVAL_S)
        for link in list(self.links):
            self.call(link.reset)
        self.wanted = None

    def _accepted(self, link: TcpLink) -> None:
        self._all_links.append(link)

    def _record(self, event: WireEvent, stream: Any) -> list[Stop]:
        step = self.steps.step_for(event)
        is_crash = bool(step and self.wanted and not self.crash and self.wanted(step))
        is_later_request = bool(self.wanted and self.crash and event.sent)
        if (is_crash and not self.lets_through) or is_later_request:
            self.stop_at(lambda other: other is event)
        stops = super()._record(event, stream)
        if step:
            step.is_held = bool(stops)
            self.steps.append(step)
        if is_crash:
            self.crash = step
        return stops
