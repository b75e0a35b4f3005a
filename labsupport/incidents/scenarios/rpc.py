"""Describe the incident of lesson 02, in which a checkout service calls a depot over gRPC."""

from __future__ import annotations

import json
from collections.abc import Mapping
from pathlib import Path

from labsupport.incidents import backend
from labsupport.incidents.scenario import (
    SETTLE_S,
    TRIGGER_STEP,
    Cause,
    Fault,
    ProgramSpec,
    Scenario,
    plant,
    write_address,
)

PRODUCTS = ("tea", "jam", "oil", "rice", "salt", "flour", "honey", "cocoa", "beans", "oats")
LARGE_ORDER_ITEMS = 400
EARLIER_REQUESTS = 3000

SETTINGS = '''\
"""The settings of all three programs."""

import addresses

REGION = "{region}"
RELEASE = "{release}"
DEPOT_ADDRESS = addresses.DEPOT
DEPOT_MAX_WORKERS = {workers}
CHANNEL_OPTIONS = [("grpc.initial_reconnect_backoff_ms", 200), ("grpc.max_reconnect_backoff_ms", 500)]

SHIP_TIMEOUT_S = {timeout_s}
RETRY_DELAY_S = {retry_delay_s}

PRODUCTS = {products}
STOCK_INTERVAL_S = {stock_interval_s}
'''

THREADS = Cause(
    name="thread pool exhausted",
    story="The dashboard keeps one `WatchStock` stream open per product, and each stream occupies one of the depot's "
    "threads. There were as many products as threads, so every other call waited until its deadline.",
    evidence=(
        "The checkout logged `DEADLINE_EXCEEDED`, but the depot logged no start of those calls. With a deadline that "
        "is too short, the depot would have started the work.",
        "A health check on a new channel timed out too, which rules out a half-open connection.",
        "The dashboard kept receiving updates, so the depot was running. It had logged one `WatchStock` per thread.",
    ),
    repair="Raise `DEPOT_MAX_WORKERS` above the number of streams, and restart the depot. In production, also limit "
    "the streams, or serve them from a separate server.",
    report="https://github.com/grpc/grpc/issues/6825",
)
REQUEST_IDS = Cause(
    name="reused request ids",
    story="The checkout numbers its requests from 1 after every start, under a client ID that does not change. The "
    "depot had stored those request IDs earlier, so it treated new orders as retries.",
    evidence=(
        "Every call returned `OK`, and the depot logged the same orders and item counts that the checkout sent. The "
        "connection, the threads and the field numbers were therefore fine.",
        "The depot logged the start of each call, but never `shipped`. Only its duplicate check skips that line.",
        "The request IDs began at 1, under a client ID that is the same after every start.",
    ),
    repair="Use the order's ID as the request ID, or add a random suffix to the client ID. Then restart the checkout.",
    report="https://github.com/pathosDev/actor-ts/issues/726",
)
DEADLINE = Cause(
    name="deadline too short",
    story="A large order takes two seconds, which is longer than the checkout's timeout. The depot abandoned each "
    "attempt, and the checkout retried that order forever while the others waited.",
    evidence=(
        "`DEADLINE_EXCEEDED` always concerned the same large order, and the small ones before it succeeded.",
        "The depot started each attempt and stopped partway. With an exhausted thread pool or a half-open "
        "connection, it would not have started.",
        "A health check succeeded.",
    ),
    repair="Raise `SHIP_TIMEOUT_S` above the time for the largest order, and restart the checkout. A retry cannot help "
    "a call that never fits into its deadline.",
    report="https://github.com/jumpstarter-dev/jumpstarter/issues/141",
)
FIELD_NUMBERS = Cause(
    name="mismatched field numbers",
    story="A new field took the number of `items` in depot.proto, while checkout.proto kept the old number. Protobuf "
    "sends numbers and not names, so the depot found `items` missing and read its default value, 0.",
    evidence=(
        "The calls failed immediately with `INVALID_ARGUMENT`, so the connection and the depot's threads were fine.",
        "For the same order, the checkout logged a positive number of items, and the depot logged `items=0`.",
    ),
    repair="Give `items` its old number in depot.proto, move the new field to an unused number, and restart the depot.",
    report="https://github.com/grpc/grpc-go/issues/2894",
)


class Rpc(Scenario):
    """A gRPC server with two clients."""

    lesson = "02"
    description = (
        "`checkout` sends each accepted order to `depot` with the unary call `Ship`, one at a time. The depot "
        "deduplicates requests, completes the order and logs `shipped`. `dashboard` shows the depot's stock. After a "
        "restart, the checkout sends every unfinished order again."
    )
    requirements = (
        "Only the depot ships orders. It ships a retried order only once, even after a restart.",
        "The depot stops working on a call that has ended.",
        f"The dashboard logs the stock of each of its original products at least every {SETTLE_S:g} s.",
        "No order is lost if a call hangs, or if the depot or the checkout crashes.",
    )
    tools = "grpcurl -plaintext -max-time 5 {address} grpc.health.v1.Health/Check"
    programs = (
        ProgramSpec("depot", "depot.py"),
        ProgramSpec("checkout", "checkout.py"),
        ProgramSpec("dashboard", "dashboard.py"),
    )
    other_files = ("checkout.proto", "depot.proto")
    causes = (THREADS, REQUEST_IDS, DEADLINE, FIELD_NUMBERS)
    candidates = {  # noqa: RUF012
        THREADS.name: "Other calls occupy all of the server's threads.",
        REQUEST_IDS.name: "The server mistakes new requests for duplicates.",
        DEADLINE.name: "A call needs more time than its client allows.",
        FIELD_NUMBERS.name: "The client and the server disagree about a message's definition.",
        "half-open connection": "The client keeps using a connection whose other end has gone.",
        "retry storm": "Retries without backoff overload the server.",
        "unhandled exception": "A bug makes the server's method raise an exception.",
    }
    stall_s = 5.0
    faults = (Fault.HUNG_CALL, Fault.CRASH, Fault.CLIENT_CRASH)
    client = "checkout"
    loss_advice = (
        "The client must retry a failed call, and the server must not respond or store the request ID until the "
        "order is complete."
    )

    def set_up(self, folder: Path, state: Path, ports: Mapping[str, int]) -> None:
        choose = self.random.choice
        workers = choose([6, 7, 8])
        self.products = self.random.sample(PRODUCTS, workers - (0 if self.cause is THREADS else 2))
        region = choose(["east", "west", "north"])
        release = f"r{self.random.randint(210, 290)}"
        settings = SETTINGS.format(
            region=region,
            release=release,
            workers=workers,
            timeout_s=choose([0.8, 1.0, 1.2]),
            retry_delay_s=choose([0.5, 0.8, 1.0]),
            products=json.dumps(self.products),
            stock_interval_s=choose([10, 15, 20]),
        )
        (folder / "settings.py").write_text(settings, "utf-8")
        write_address(folder, "DEPOT", f"127.0.0.1:{ports['depot']}")
        if self.cause is FIELD_NUMBERS:
            plant(folder / "depot.proto", "items = 4", "items = 5")
            plant(folder / "depot.proto", "gift_wrap = 5", "gift_wrap = 4")
        if self.cause is REQUEST_IDS:
            plant(folder / "checkout.py", "import uuid\n", "")
            plant(folder / "checkout.py", "uuid.uuid4().hex[:6]", "settings.RELEASE")
            for number in range(1, EARLIER_REQUESTS):
                backend.append(state / backend.REQUESTS, f"{region}-{release}/{number}")

    def variables(self) -> dict[str, str]:
        return {"GRPC_VERBOSITY": "NONE"}

    def order(self, number: int, step: int | None) -> backend.Order:
        order = super().order(number, step)
        if self.cause is DEADLINE and step == TRIGGER_STEP:
            order["items"] = LARGE_ORDER_ITEMS
        return order
