"""Play the parties outside a telethon: its donors, the bank, the screen and a subscriber to its announcements.

The check, the notebook's panel and the stand-in for terminals all use these, so a program meets the same rules in each.
"""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Callable
from concurrent import futures
from types import SimpleNamespace
from typing import Any, NamedTuple

import grpc
import nats
from google.protobuf import text_format

from labsupport.checks.rpc import once
from labsupport.lessons import protos
from labsupport.observe.child import BESIDE
from labsupport.processes.loop import LoopThread

PENDING, PAID, DECLINED = 1, 2, 3  # These are the values of the enum `State` in telethon.proto.
STATE_NAMES = {PENDING: "PENDING", PAID: "PAID", DECLINED: "DECLINED"}
PAID_SUBJECT = "telethon.paid"
DONORS = ("Ada", "Barbara", "Edsger", "Frances", "Grace", "Leslie")
BAD_CARD = "Mallory"  # The bank declines the pledges of this donor.
MAX_CONCURRENT_CALLS = 32
NATS_TIMEOUT_S = 30
# A restarted API must be reached at once, so no call inherits another's reconnection backoff.
CHANNEL_OPTIONS = [("grpc.use_local_subchannel_pool", 1), ("grpc.enable_http_proxy", 0)]

Handler = Callable[[Any, grpc.ServicerContext], Any]


@once
def idl() -> SimpleNamespace:
    """Compile telethon.proto, once per process. See `protos.describe` for the result."""
    return protos.describe(BESIDE / "telethon.proto")


def brief(message: Any) -> str:
    """Return a protobuf message on one line, with its field names."""
    return text_format.MessageToString(message, as_one_line=True, as_utf8=True)


class Reply(NamedTuple):
    """The outcome of a call to the API. `status` is None unless the code is OK."""

    code: grpc.StatusCode
    status: Any = None
    details: str = ""

    def __str__(self) -> str:
        return f"{self.code.name} {self.details if self.status is None else brief(self.status)}".strip()


def call_api(address: str, method: str, request: Any, timeout_s: float | None) -> Reply:
    """Call "Make" or "Get" on a new connection, as a donor does."""
    with grpc.insecure_channel(address, CHANNEL_OPTIONS) as channel:
        call = protos.bound_to(channel, idl().services["Pledges"].methods_by_name[method])
        try:
            return Reply(grpc.StatusCode.OK, call(request, timeout=timeout_s))
        except grpc.RpcError as error:
            return Reply(error.code(), details=error.details() or "")


class Bank:
    """The bank's records.

    Attributes:
        charges: The requests for which money was taken, in order.
    """

    def __init__(self) -> None:
        self.charges: list[Any] = []
        self._results: dict[str, bool] = {}
        self._lock = threading.Lock()

    def charge(self, request: Any) -> bool:
        """Return whether a `ChargeRequest` is approved. A known key repeats its result, and takes nothing."""
        with self._lock:
            if request.idempotency_key in self._results:
                return self._results[request.idempotency_key]
            is_approved = request.pledge.donor != BAD_CARD
            if request.idempotency_key:
                self._results[request.idempotency_key] = is_approved
            if is_approved:
                self.charges.append(request)
            return is_approved

    def charges_for(self, pledge_id: str) -> list[Any]:
        return [charge for charge in self.charges if charge.pledge.id == pledge_id]

    @property
    def total(self) -> int:
        """Return the sum of all charges, in cents."""
        return sum(charge.pledge.cents for charge in self.charges)


class Screen:
    """The screen, which displays `cents` and is fenced by the greatest `token` that it has accepted."""

    def __init__(self) -> None:
        self.cents: int | None = None
        self.token: int | None = None
        self._lock = threading.Lock()

    def show(self, total: Any) -> bool:
        """Display a `Total` unless its token is outdated, and return whether it was accepted."""
        with self._lock:
            if self.token is not None and total.token < self.token:
                return False
            self.cents = total.cents
            self.token = total.token
            return True


def serve(charge: Handler, show: Handler, port: int = 0) -> tuple[grpc.Server, str]:
    """Start a server for `Bank.Charge` and `Screen.Show` on loopback, and return it with its address."""
    services = idl().services
    handlers = [
        protos.handler_of(services["Bank"], {"Charge": charge}),
        protos.handler_of(services["Screen"], {"Show": show}),
    ]
    # Without this option, a second server could share the port, and receive half of the calls.
    server = grpc.server(futures.ThreadPoolExecutor(MAX_CONCURRENT_CALLS), handlers, options=[("grpc.so_reuseport", 0)])
    port = server.add_insecure_port(f"127.0.0.1:{port}")
    server.start()
    return server, f"127.0.0.1:{port}"


class Subscriber(LoopThread):
    """A context manager that passes the payload of each announcement to `receive`, in a background thread."""

    def __init__(self, url: str, receive: Callable[[bytes], None]) -> None:
        super().__init__("telethon-subscriber")
        self._url = url
        self._receive = receive
        self._client = nats.NATS()

    def __enter__(self) -> Subscriber:
        self.start()
        try:
            asyncio.run_coroutine_threadsafe(self._subscribe(), self.loop).result()
        except BaseException:
            self.close()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        closing = asyncio.run_coroutine_threadsafe(self._client.close(), self.loop)
        futures.wait([closing], NATS_TIMEOUT_S)
        self.close()

    async def _subscribe(self) -> None:
        async def pass_on(message: Any) -> None:
            self._receive(message.data)

        async def ignore(error: Exception) -> None:
            """Keep the client from logging its attempts to reconnect to a server that was stopped on purpose."""

        await self._client.connect(self._url, connect_timeout=NATS_TIMEOUT_S, error_cb=ignore)
        await self._client.subscribe(PAID_SUBJECT, cb=pass_on)
        await self._client.flush(NATS_TIMEOUT_S)
        await self._client.flush(NATS_TIMEOUT_S)  # The first PING can leave before the subscription.
