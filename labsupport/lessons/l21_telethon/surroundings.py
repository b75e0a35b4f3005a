"""Surround a telethon that the learner runs by hand with donors, the bank, the screen and a subscriber.

Nothing here judges the program. Each party only reports what it has seen, to the notebook's panel or to a terminal.
"""

from __future__ import annotations

import contextlib
import random
import threading
import time
from collections import Counter
from collections.abc import Callable
from typing import Any

import grpc
from google.protobuf.message import DecodeError

from labsupport.lessons.l21_telethon import outside
from labsupport.lessons.l21_telethon.outside import BAD_CARD, DONORS, Reply, idl

LEASE_S = 2.0  # This is longer than the check's lease, so that a reader can follow a takeover.
MAKE_TIMEOUT_S = 5.0
MAX_CENTS = 9  # A chart has room only for a short total.
BAD_CARD_INTERVAL = 7  # One in this many pledges is declined.


class Surroundings:
    """The parties outside a telethon. They serve until `resources` is closed.

    Args:
        report: Receives a party's name, which is "bank", "screen" or "subscriber", and a line about what it has seen.

    Attributes:
        bank_delay_s: Returns how long the bank waits between taking money and responding.
        accepted: The IDs of the pledges that `Make` has accepted.
        decided: The IDs of the pledges that the bank has approved or declined.
    """

    def __init__(self, resources: contextlib.ExitStack, nats_url: str, report: Callable[[str, str], None]) -> None:
        self.bank = outside.Bank()
        self.bank_delay_s: Callable[[], float] = lambda: 0.0
        self.screen = outside.Screen()
        self.accepted: set[str] = set()
        self.decided: set[str] = set()
        self._report = report
        self._lock = threading.Lock()
        self._pledge_count = 0
        resources.enter_context(outside.Subscriber(nats_url, self._receive))
        # With two ports, a panel can tell which party a process is calling.
        self.bank_address = self._serve(resources)
        self.screen_address = self._serve(resources)

    def settings(self, api_address: str) -> dict[str, str]:
        """Return the settings of a process, except for the URLs of the servers."""
        return {
            "API_ADDRESS": api_address,
            "BANK_ADDRESS": self.bank_address,
            "SCREEN_ADDRESS": self.screen_address,
            "LEASE_S": str(LEASE_S),
        }

    def make_pledge(self, api_address: str, id_prefix: str = "p") -> tuple[Any, Reply]:
        """Make a new pledge, without retrying, and return it with the API's reply."""
        self._pledge_count += 1
        donor = random.choice(DONORS) if self._pledge_count % BAD_CARD_INTERVAL else BAD_CARD
        pledge_id = f"{id_prefix}{self._pledge_count}"
        pledge = idl().Pledge(id=pledge_id, donor=donor, cents=random.randint(1, MAX_CENTS))
        reply = outside.call_api(api_address, "Make", pledge, MAKE_TIMEOUT_S)
        if reply.code == grpc.StatusCode.OK:
            self.accepted.add(pledge_id)
        return pledge, reply

    def count_charged_twice(self) -> int:
        """Return the number of pledges for which the bank has taken money more than once."""
        counts = Counter(charge.pledge.id for charge in self.bank.charges)
        return sum(count > 1 for count in counts.values())

    def _serve(self, resources: contextlib.ExitStack) -> str:
        server, address = outside.serve(self._charge, self._show)
        resources.callback(server.stop, None)
        return address

    def _charge(self, request: Any, context: grpc.ServicerContext) -> Any:
        pledge = request.pledge
        with self._lock:
            earlier_charges = len(self.bank.charges_for(pledge.id))
            is_approved = self.bank.charge(request)
            has_taken = len(self.bank.charges_for(pledge.id)) > earlier_charges
            self.decided.add(pledge.id)
            if has_taken:
                again = " AGAIN" if earlier_charges else ""
                self._report("bank", f"charged {pledge.id}{again}, total {self.bank.total}")
            elif is_approved:
                self._report("bank", f"known key for {pledge.id}")
            else:
                self._report("bank", f"declined {pledge.id}")
        if has_taken:
            time.sleep(self.bank_delay_s())
        return idl().ChargeResult(approved=is_approved)

    def _show(self, total: Any, context: grpc.ServicerContext) -> Any:
        with self._lock:
            before = (self.screen.cents, self.screen.token)
            if not self.screen.show(total):
                self._report("screen", f"refused the token {total.token}")
                reason = f"the screen has accepted the token {self.screen.token}"
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, reason)
            if (total.cents, total.token) != before:
                self._report("screen", f"total {total.cents}, token {total.token}")
        return idl().Shown()

    def _receive(self, payload: bytes) -> None:
        try:
            pledge = idl().Pledge.FromString(payload)
        except DecodeError:
            pledge = idl().Pledge()
        if pledge.id:
            self._report("subscriber", f"{pledge.id}: {pledge.donor} paid {pledge.cents}")
        else:
            self._report("subscriber", f"not a serialized Pledge: {payload!r}")
