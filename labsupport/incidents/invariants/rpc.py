"""Check that the depot ships a repeated request once, and that the dashboard still shows every product.

The depot must do so after its restart too, and a retry must keep its request ID. These can still pass: a depot that
refuses the test order, whose deduplication is then untested; one that works around mismatched field numbers; and a
dashboard that updates too rarely.
"""

from __future__ import annotations

import re
import uuid
from collections.abc import Sequence

from labsupport.incidents.deployment import Deployment
from labsupport.incidents.invariants.base import Breach, Invariant, Round
from labsupport.incidents.scenario import SETTLE_S

VARINT = 0
LENGTH_DELIMITED = 2


class ShippedOnce(Invariant):
    """The invariant of lesson 02."""

    def __init__(self, system: Deployment) -> None:
        super().__init__(system)
        self._order = f"test-{uuid.uuid4().hex[:6]}"
        self._was_accepted = False
        self._log = system.files.log_of("dashboard")
        self._log_start = self._log.stat().st_size if self._log.exists() else 0

    def check_healthy(self, seen: Round) -> str:
        for entry in seen.completions:
            if entry["by"] != "depot":
                raise Breach(f"{entry['id']} was shipped by {entry['by']}, and not by the depot.")
        self._was_accepted = self._send()
        return self._repeat("twice")

    def check_after_faults(self) -> str:
        shipped = self._repeat("again after its restart")
        if not self._log.exists():  # The learner has deleted it.
            return shipped
        # The depot's crash has reopened every stream, so this rarely waits.
        products = self.scenario.products
        self.settle(lambda: missing_stock(products, self._log.read_bytes()[self._log_start :].decode(errors="replace")))
        return f"{shipped} The dashboard logged the stock of all {len(products)} products.".strip()

    def _repeat(self, when: str) -> str:
        is_accepted = self._send() and self._was_accepted
        count = sum(entry["id"] == self._order for entry in self.system.traffic.completions())
        action = f"The depot received the same request for {self._order} {when}"
        if count > 1:
            raise Breach(f"{action}, as it would after a lost response, and shipped that order {count} times.")
        # A repaired depot may refuse an order that the shop does not know, which shows nothing either way.
        return f"{action}, and shipped that order only once." if is_accepted and count else ""

    def _send(self) -> bool:
        """Send the test order, and return whether the depot responded with OK."""
        import grpc

        address = f"127.0.0.1:{self.system.programs['depot'].port}"
        with grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)]) as channel:
            try:
                channel.unary_unary("/shop.Depot/Ship")(_request(self._order), timeout=SETTLE_S)
            except grpc.RpcError as error:
                if error.code() is grpc.StatusCode.DEADLINE_EXCEEDED:
                    raise TimeoutError(f"a call of `Ship` took over {SETTLE_S:g} s") from None
                return False
        return True


def missing_stock(products: Sequence[str], log: str) -> str:
    """Describe the products that appear in no line of the dashboard's log beside a number, or return ""."""
    lines = [line for line in re.sub(r"\d+:\d+:\d+", "", log).splitlines() if re.search(r"\d", line)]
    words = set(re.findall(r"[a-z]+", " ".join(lines).lower()))
    missing = [product for product in products if product not in words]
    return f"the dashboard had logged no stock for {', '.join(missing)}." if missing else ""


def _request(order: str) -> bytes:
    """Encode a `ShipRequest` for one item. A repair may have renumbered `items`, so fields 4 to 15 all hold 1."""
    strings = enumerate([f"{order}/1", order, "ann"], 1)
    fields = [bytes([number << 3 | LENGTH_DELIMITED, len(value)]) + value.encode() for number, value in strings]
    fields += [bytes([number << 3 | VARINT, 1]) for number in range(4, 16)]
    return b"".join(fields)
