"""A gRPC inventory service on SQLite, and a client that retries safely.

    python rpc_inventory.py serve
    python rpc_inventory.py adjust delivery-1 bicycle 5
    python rpc_inventory.py adjust order-1 bicycle -2

Both use the address in INVENTORY_ADDRESS, or 127.0.0.1:50051. The caller names each request, so that a retry has the
same ID even after the client has restarted. A repeated ID gets its first outcome, even if that was a refusal.

Limits: there is no TLS or authentication, the data is on one disk, and the table of adjustments grows forever.
"""

import argparse
import contextlib
import importlib
import logging
import os
import random
import re
import shutil
import signal
import sqlite3
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

import grpc
from grpc_tools import protoc

# This compiles the file beside the program. A larger project would run protoc when it is built.
with tempfile.TemporaryDirectory() as folder:
    source = shutil.copy(Path(__file__).resolve().with_name("inventory.proto"), folder)
    if protoc.main(["protoc", f"-I{folder}", f"--python_out={folder}", f"--grpc_python_out={folder}", source]) != 0:
        sys.exit("Cannot compile inventory.proto.")
    sys.path.insert(0, folder)
    messages = importlib.import_module("inventory_pb2")
    services = importlib.import_module("inventory_pb2_grpc")
    sys.path.remove(folder)

ADDRESS = os.environ.get("INVENTORY_ADDRESS", "127.0.0.1:50051")
LOCAL_HOST = re.compile(r"(^|[/:])(localhost|127\.[0-9.]+|0\.0\.0\.0|\[::1?\])(:|$)")
DATABASE = "inventory.sqlite"
DATABASE_OUTAGE = re.compile("locked|is full|unable to open|disk I/O")  # Other errors of SQLite are permanent.
ATTEMPT_TIMEOUT_S = 2
TOTAL_TIMEOUT_S = 60
INITIAL_BACKOFF_S = 0.1
MAX_BACKOFF_S = 2
THREADS = 8
RETRYABLE = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.RESOURCE_EXHAUSTED)
REFUSALS = (grpc.StatusCode.INVALID_ARGUMENT, grpc.StatusCode.ALREADY_EXISTS, grpc.StatusCode.FAILED_PRECONDITION)
UNKNOWN_OUTCOME = "The outcome is unknown. Run the same command again later."


class Inventory(services.InventoryServicer):
    def Adjust(self, request: Any, context: grpc.ServicerContext) -> Any:
        if not request.request_id or not request.item:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the request ID and the item must not be empty")
        try:
            return self.apply(request, context)
        except sqlite3.Error as error:
            # The status code tells the client whether a retry can succeed.
            code = grpc.StatusCode.UNAVAILABLE if DATABASE_OUTAGE.search(str(error)) else grpc.StatusCode.INTERNAL
            return context.abort(code, f"{DATABASE}: {error}")

    def apply(self, request: Any, context: grpc.ServicerContext) -> Any:
        # Calls run in different threads, so each has its own connection. The block commits before the reply is sent.
        # With mode=rw, a missing file is an outage and not a new, empty database.
        with contextlib.closing(sqlite3.connect(f"file:{DATABASE}?mode=rw", uri=True, timeout=1)) as database, database:
            database.execute("PRAGMA synchronous = EXTRA")  # The commit must survive a power failure.
            database.execute("BEGIN IMMEDIATE")  # Take the write lock before reading.
            query = "SELECT item, change, count FROM adjustments WHERE id = ?"
            if earlier := database.execute(query, (request.request_id,)).fetchone():
                item, change, count = earlier
                if (item, change) != (request.item, request.change):
                    context.abort(grpc.StatusCode.ALREADY_EXISTS, "a different request has used this ID")
            else:
                query = "SELECT coalesce(sum(change), 0) FROM adjustments WHERE item = ? AND count >= 0"
                (available,) = database.execute(query, (request.item,)).fetchone()
                # A negative count records a refusal, so that a delayed duplicate cannot succeed after it.
                count = available + request.change
                row = (request.request_id, request.item, request.change, count)
                database.execute("INSERT INTO adjustments VALUES (?, ?, ?, ?)", row)
        if count < 0:
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, f"there were only {count - request.change} in stock")
        return messages.Stock(count=count)


def serve(stopping: threading.Event) -> None:
    while not stopping.is_set():
        try:
            with contextlib.closing(sqlite3.connect(DATABASE, timeout=1)) as database:
                database.execute("PRAGMA journal_mode = WAL")
                database.execute("CREATE TABLE IF NOT EXISTS adjustments (id TEXT PRIMARY KEY, item, change, count)")
            break
        except sqlite3.Error as error:
            if not DATABASE_OUTAGE.search(str(error)):
                sys.exit(f"Cannot use {DATABASE}: {error}")
            print(f"retrying after {error!r}", flush=True)
            time.sleep(1)

    # By default, a second server could listen on the same port and silently take half of the connections.
    options = [("grpc.so_reuseport", 0)]
    # Calls within the limit wait for a thread, so a high limit would let them wait until their deadlines.
    server = grpc.server(ThreadPoolExecutor(THREADS), options=options, maximum_concurrent_rpcs=2 * THREADS)
    services.add_InventoryServicer_to_server(Inventory(), server)
    try:
        port = server.add_insecure_port(ADDRESS)
    except RuntimeError:
        sys.exit(f"Cannot listen on {ADDRESS}. Another server may be using it, so set INVENTORY_ADDRESS to a free one.")
    server.start()
    print(f"listening on port {port}", flush=True)
    while not stopping.is_set():
        time.sleep(0.2)
    server.stop(grace=5).wait()


def adjust(request: Any, stopping: threading.Event) -> None:
    # By default, gRPC would send even a local call to the proxy in https_proxy.
    options = [("grpc.enable_http_proxy", 0)] if LOCAL_HOST.search(ADDRESS) else []
    deadline = time.monotonic() + TOTAL_TIMEOUT_S
    backoff_s = INITIAL_BACKOFF_S
    while time.monotonic() < deadline and not stopping.is_set():
        # A new channel replaces a connection that has gone silent. A long-lived client would use keepalive pings.
        with grpc.insecure_channel(ADDRESS, options=options) as channel:
            try:
                stock = services.InventoryStub(channel).Adjust(request, timeout=ATTEMPT_TIMEOUT_S)
            except grpc.RpcError as error:
                problem = f"{error.code().name}: {error.details()}"
                if error.code() in REFUSALS or "larger than max" in error.details():
                    sys.exit(problem)
                if error.code() not in RETRYABLE:
                    sys.exit(f"{problem}\n{UNKNOWN_OUTCOME}")
                print(f"retrying after {problem}", flush=True)
            else:
                print(f"{stock.count} in stock")
                return
        time.sleep(random.uniform(0, backoff_s))
        backoff_s = min(2 * backoff_s, MAX_BACKOFF_S)
    sys.exit(f"{ADDRESS} is unavailable. {UNKNOWN_OUTCOME}")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    commands = parser.add_subparsers(dest="command", required=True)
    commands.add_parser("serve")
    client = commands.add_parser("adjust")
    client.add_argument("request_id", type=str.encode)  # This rejects a string that is not valid Unicode.
    client.add_argument("item", type=str.encode)
    client.add_argument("change", type=int)
    args = parser.parse_args()
    if ADDRESS.startswith(("http://", "https://")):
        parser.error(f"INVENTORY_ADDRESS is malformed: {ADDRESS!r} does not have the form host:port")

    logging.basicConfig()  # Otherwise, gRPC would not show the exceptions that it catches.
    stopping = threading.Event()
    for number in (signal.SIGTERM, signal.SIGINT):
        signal.signal(number, lambda *_: stopping.set())
    if args.command == "serve":
        serve(stopping)
    elif abs(args.change) >= 2**31:
        parser.error("the change must fit into 32 bits")
    else:
        adjust(messages.Adjustment(request_id=args.request_id, item=args.item, change=args.change), stopping)


if __name__ == "__main__":
    main()
