"""Stand in for the shop's other systems, which prepare orders and record them in a ledger.

An incident's programs import this module. It is not in the learner's folder, because its speed and its rules are not
theirs to change. Its state is a few files in the directory that `STATE_VARIABLE` names.
"""

from __future__ import annotations

import contextlib
import json
import os
import sys
import threading
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any, Literal, NamedTuple

from labsupport import files

STATE_VARIABLE = "SHOP_BACKEND"
ORDERS = "orders.jsonl"
LEDGER = "ledger.jsonl"
REQUESTS = "requests.jsonl"
ATTEMPTS = "attempts.jsonl"  # Each line has an order, and the request IDs that were looked up before it was prepared.
CATCHES = "catches.jsonl"
TOKEN_FILE = "highest_token.txt"  # This file is in the learner's folder, so that an operator can correct it.

ITEM_S = 0.005
STEP_ITEMS = 20
HOLD_POLL_INTERVAL_S = 0.05
REPORT_S = 2 * 60 * 60
# The first attempt at an order with one of these payments is refused, with this delay before the next one.
PAYMENT_DELAYS_S = {"transfer": 0.5, "voucher": 24 * 60 * 60}

Order = dict[str, Any]
Step = Literal["prepare", "complete", "error"]

_lookups: dict[int, list[str]] = {}  # These are each thread's unknown request IDs since its last `prepare`.


class Parcel(NamedTuple):
    """An order that has been prepared, and can now be completed."""

    order_id: str
    items: int


class TryLater(Exception):
    """Raised if an order's payment has not cleared. `delay_s` is the suggested time until the next attempt."""

    def __init__(self, delay_s: float) -> None:
        super().__init__("the payment has not cleared")
        self.delay_s = delay_s


class Abandoned(Exception):
    """Raised if the caller no longer wants an order to be prepared."""


class StaleToken(Exception):
    """Raised for a fencing token that is lower than one that the backend has already accepted."""


class Trap:
    """The verdict's means of catching the first program that reaches a step with an unfinished order.

    At "prepare" and "complete", that function blocks until the trap is released. At "error", `complete` fails once.
    The trap is a file, which a program claims by renaming it, so only one call is ever caught.

    Attributes:
        program: The name of the program, once `has_caught` has returned true.
        order_id: The order that it was working on.
        token: The fencing token of its call.
    """

    program = ""
    order_id = ""
    token: int | None = None

    def __init__(self, state: Path, step: Step) -> None:
        self._state = state
        self._file = state / f"trap-{step}"

    def set(self, min_items: int = 0) -> None:
        """Begin to wait for a program whose order has at least `min_items` items."""
        (self._state / CATCHES).unlink(missing_ok=True)
        files.write_atomically(self._file, str(min_items), durable=False)

    def has_caught(self) -> bool:
        """Return whether a program has reached the step, and fill in the attributes if so."""
        if catches := entries(self._state / CATCHES):
            self.program, self.order_id, self.token = catches[-1]
        return bool(catches)

    @property
    def has_returned(self) -> bool:
        """Whether the caught call has returned or raised an exception."""
        return (self._state / f"returned-{self.order_id}").exists()

    def release(self) -> None:
        """Remove the trap, and let a caught program continue."""
        self._file.unlink(missing_ok=True)
        for held in self._state.glob("held-*"):
            held.unlink()


def append(path: Path, entry: Any) -> None:
    """Append a line of JSON with a single write, so that several processes can share the file."""
    with path.open("ab", buffering=0) as file:
        file.write(f"{json.dumps(entry)}\n".encode())


def entries(path: Path) -> list[Any]:
    """Return the complete lines of a file that `append` writes."""
    lines = path.read_text("utf-8").split("\n")[:-1] if path.exists() else []
    return json.loads(f"[{','.join(lines)}]")


def _state(name: str) -> Path:
    return Path(os.environ[STATE_VARIABLE], name)


def _completed() -> set[str]:
    return {entry["id"] for entry in entries(_state(LEDGER))}


def _is_caught(step: Step, parcel: Parcel, token: int | None = None) -> bool:
    """Claim the `Trap` at this step, if one is set. Losing a duplicate would prove nothing, so duplicates pass."""
    trap = _state(f"trap-{step}")
    if not trap.exists() or parcel.order_id in _completed():
        return False
    try:
        if parcel.items < int(trap.read_text("utf-8")):
            return False
        trap.rename(_state(f"held-{parcel.order_id}"))
    except FileNotFoundError:  # Another program was faster.
        return False
    append(_state(CATCHES), [sys.argv[-1], parcel.order_id, token])
    return True


@contextlib.contextmanager
def _trap_point(
    step: Step, parcel: Parcel, token: int | None = None, keep_going: Callable[[], object] = lambda: True
) -> Iterator[None]:
    """Delay the block for as long as a `Trap` holds this call and its caller still wants the result."""
    is_caught = _is_caught(step, parcel, token)
    try:
        while is_caught and _state(f"held-{parcel.order_id}").exists() and keep_going():
            time.sleep(HOLD_POLL_INTERVAL_S)
        yield
    finally:
        if is_caught:
            _state(f"returned-{parcel.order_id}").touch()


def waiting_orders(source: str) -> list[Order]:
    """Return the orders from `source`, "web" or "partner", that have not been completed, oldest first."""
    completed = _completed()
    return [order for order in entries(_state(ORDERS)) if order["source"] == source and order["id"] not in completed]


def prepare(order: Order, keep_going: Callable[[], object] = lambda: True) -> Parcel:
    """Prepare an order, which takes `ITEM_S` per item. Stop with `Abandoned` once `keep_going()` is false."""
    # An ID that has been stored since its lookup belongs to an earlier order.
    looked_up = _lookups.pop(threading.get_ident(), [])
    if request_ids := [each for each in looked_up if each not in entries(_state(REQUESTS))]:
        append(_state(ATTEMPTS), [order["id"], request_ids])
    delay_s = PAYMENT_DELAYS_S.get(order.get("payment", ""))
    attempted = _state(f"attempted-{order['id']}")
    if delay_s and not attempted.exists():
        attempted.touch()
        raise TryLater(delay_s)
    parcel = Parcel(order["id"], order["items"])
    with _trap_point("prepare", parcel, keep_going=keep_going):
        for done in range(0, order["items"], STEP_ITEMS):
            if not keep_going():
                raise Abandoned(f"stopped after {done} of {order['items']} items")
            time.sleep(ITEM_S * min(STEP_ITEMS, order["items"] - done))
    return parcel


def complete(parcel: Parcel, token: int | None = None) -> None:
    """Record a prepared order in the ledger. Completing it twice is harmless.

    Raises:
        StaleToken: The system uses fencing, and `token` is missing or outdated.
        ConnectionError: The ledger is temporarily unavailable.
    """
    if _is_caught("error", parcel):
        raise ConnectionError("the ledger is temporarily unavailable")
    token_file = Path(sys.argv[0]).with_name(TOKEN_FILE)
    with _trap_point("complete", parcel, token), files.locked(_state("lock")):
        highest = 0
        if token_file.exists():
            highest = int(token_file.read_text("utf-8").strip() or 0)
            if token is None or token < highest:
                raise StaleToken(f"token {token} is outdated")
            if token > highest:
                files.write_atomically(token_file, f"{token}\n", durable=False)
        entry = {"id": parcel.order_id, "items": parcel.items, "at": time.time(), "by": sys.argv[-1], "token": token}
        append(_state(LEDGER), {**entry, "highest": highest})


def build_report() -> None:
    """Build the yearly sales report, which takes hours."""
    time.sleep(REPORT_S)


def was_handled(request_id: str) -> bool:
    """Return whether the deduplication table, which survives restarts, has this request ID."""
    is_known = request_id in entries(_state(REQUESTS))
    if not is_known:
        _lookups.setdefault(threading.get_ident(), []).append(request_id)
    return is_known


def remember(request_id: str) -> None:
    """Add a request ID to the deduplication table."""
    append(_state(REQUESTS), request_id)
