"""Submit an incident's orders from a background thread, and compare them with the backend's ledger.

Orders arrive in a burst when the incident starts and during each verdict. In between they only trickle in, so that an
incident uses little processor time, and its backlog can be cleared in seconds however long the learner thinks.
"""

from __future__ import annotations

import bisect
import dataclasses
import threading
import time
from pathlib import Path
from typing import Any

from labsupport.incidents import backend
from labsupport.incidents.scenario import Scenario

BURST_INTERVAL_S = 0.25
TRICKLE_INTERVAL_S = 10.0
MAX_TRICKLE_ORDERS = 200  # No order trickles in once this many have been submitted.
OVERDUE_S = 2.0
JOIN_TIMEOUT_S = 10.0


@dataclasses.dataclass
class Burst:
    """A number of orders that are submitted in quick succession.

    Attributes:
        ids: The orders that the system has accepted so far.
        slowest_s: The longest time that the server took to accept one, including retries.
    """

    size: int
    ids: list[str] = dataclasses.field(default_factory=list)
    slowest_s: float = 0.0

    @property
    def is_submitted(self) -> bool:
        return len(self.ids) == self.size


class Traffic:
    """The customers of one incident.

    Attributes:
        error: Why the server is not accepting the current order, or "".
        latest_burst: The result of the last call of `burst`.
        state: The backend's directory.
    """

    def __init__(self, scenario: Scenario, state: Path) -> None:
        self.error = ""
        self.began_at = time.time()
        self._scenario = scenario
        self.state = state
        self._accepted: list[tuple[float, backend.Order]] = []
        self._written_off_at: dict[str, float] = {}
        self.latest_burst = Burst(0)
        self._stopping = threading.Event()
        self._thread = threading.Thread(target=self._run, name="incident traffic", daemon=True)
        self._thread.start()

    def burst(self, size: int) -> Burst:
        """Begin to submit `size` orders, in place of any unfinished burst."""
        self.latest_burst = Burst(size)
        return self.latest_burst

    def write_off(self) -> None:
        """End the burst, and stop waiting for the unfinished orders, which a verdict's own fault may have destroyed."""
        self.burst(0)
        self._written_off_at |= dict.fromkeys(self.waiting(), time.time())

    def stop(self) -> None:
        """Tell the thread to submit no more orders."""
        self._stopping.set()

    def join(self) -> None:
        """Wait for the thread to end. Stop the server first, because a paused server can block the thread."""
        self._thread.join(JOIN_TIMEOUT_S)

    def completions(self) -> list[dict[str, Any]]:
        """Return the entries of the backend's ledger."""
        return backend.entries(self.state / backend.LEDGER)

    def spans(self) -> dict[str, tuple[float, float | None]]:
        """Return when each order was accepted, and first completed with all its items or written off, oldest first."""
        completed_at = {(entry["id"], entry["items"]): entry["at"] for entry in reversed(self.completions())}
        return {
            order["id"]: (at, self._written_off_at.get(order["id"]) or completed_at.get((order["id"], order["items"])))
            for at, order in self._accepted[:]
        }

    def waiting(self) -> dict[str, float]:
        """Return how many seconds each unfinished order has waited, oldest first."""
        now = time.time()
        return {order_id: now - began for order_id, (began, ended) in self.spans().items() if ended is None}

    def overdue(self) -> dict[str, float]:
        """Return the part of `waiting` that raises the alert."""
        return {order_id: age_s for order_id, age_s in self.waiting().items() if age_s > OVERDUE_S}

    def history(self) -> list[int]:
        """Return the number of waiting orders at each second, from just before the first order until now."""
        spans = self.spans().values()
        now = time.time()
        arrivals = sorted(began for began, _ in spans)
        departures = sorted(max(began, ended) for began, ended in spans if ended is not None)
        moments = (now - ago_s for ago_s in range(max(0, int(now - self.began_at)) + 1, -1, -1))
        return [bisect.bisect(arrivals, at) - bisect.bisect(departures, at) for at in moments]

    def _run(self) -> None:
        last_at = time.monotonic()
        while not self._stopping.wait(BURST_INTERVAL_S):
            burst = self.latest_burst
            is_due = time.monotonic() - last_at >= TRICKLE_INTERVAL_S and len(self._accepted) < MAX_TRICKLE_ORDERS
            if burst.is_submitted and not is_due:
                continue
            step = None if burst.is_submitted else len(burst.ids)
            began = time.monotonic()
            order = self._submit(step)
            last_at = time.monotonic()
            if order is not None and step is not None:
                burst.slowest_s = max(burst.slowest_s, last_at - began)
                burst.ids.append(order["id"])
        self._scenario.disconnect()

    def _submit(self, step: int | None) -> backend.Order | None:
        """Retry the next order until the system accepts it, and return it. Return None if the traffic stops first."""
        number = len(self._accepted)
        order = self._scenario.order(number, step)
        while not self._stopping.is_set():
            try:
                self._scenario.submit(order, number, step)
                backend.append(self.state / backend.ORDERS, order)
            # The learner may stop the server at any time, and each client library has its own exceptions for that.
            except Exception as error:
                self.error = repr(error)
                self._scenario.disconnect()
                self._stopping.wait(1.0)
            else:
                self.error = ""
                self._accepted.append((time.time(), order))
                return order
        return None
