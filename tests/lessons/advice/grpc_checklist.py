"""A server and a client that follow all of the course's advice on gRPC, built from the inventory example.

    python -m tests.lessons.advice.grpc_checklist serve PORT HEALTH_PORT
    python -m tests.lessons.advice.grpc_checklist send PORT

The client sends each request that the application has saved in requests.sqlite, and stores its outcome there.
"""

import contextlib
import logging
import random
import signal
import sqlite3
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from grpc_health.v1 import health, health_pb2_grpc

from lessons.examples import rpc_inventory as example
from tests.lessons.advice.rpc_servers import CERTIFICATE, KEY, suffer_faults
from tests.lessons.copied import cell

TOKEN = "token-of-this-test"
THREADS = 2
KEEPALIVE_MS = 2000
MAX_ATTEMPTS = 3


class Inventory(example.Inventory):
    def Adjust(self, request, context):
        response = super().Adjust(request, context)
        suffer_faults(request.request_id)
        return response


def serve(port, health_port):
    names = {}
    exec(cell("02", "x-02-2"), names)
    guard = names["Guard"](TOKEN, log=print, record=lambda method, code: None)
    options = [
        ("grpc.so_reuseport", 0),
        ("grpc.max_connection_age_ms", 300_000),
        ("grpc.http2.min_ping_interval_without_data_ms", KEEPALIVE_MS // 2),  # This permits the client's interval.
    ]
    pool = ThreadPoolExecutor(THREADS)
    server = grpc.server(pool, interceptors=[guard], options=options, maximum_concurrent_rpcs=THREADS)
    example.services.add_InventoryServicer_to_server(Inventory(), server)
    credentials = grpc.ssl_server_credentials([(KEY.read_bytes(), CERTIFICATE.read_bytes())])
    server.add_secure_port(f"127.0.0.1:{port}", credentials)

    status = health.HealthServicer()
    health_server = grpc.server(ThreadPoolExecutor(1))
    health_pb2_grpc.add_HealthServicer_to_server(status, health_server)
    health_server.add_insecure_port(f"127.0.0.1:{health_port}")

    def shut_down(signal_number, frame):
        status.enter_graceful_shutdown()
        server.stop(grace=10)

    signal.signal(signal.SIGTERM, shut_down)
    server.start()
    health_server.start()
    server.wait_for_termination()
    health_server.stop(grace=None).wait()


def outcome_of(stub, request):
    """Return the stock or the name of the refusal. Return None if the outcome is still unknown."""
    metadata = [("authorization", f"Bearer {TOKEN}")]
    for attempt in range(MAX_ATTEMPTS):
        try:
            return stub.Adjust(request, timeout=1, metadata=metadata).count
        except grpc.RpcError as error:
            print(f"{request.request_id} failed with {error.code().name}")
            if error.code() in example.REFUSALS:
                return error.code().name
        time.sleep(random.uniform(0, 0.05 * 2**attempt))
    print(f"{request.request_id} is unknown")
    return None


def send(port):
    options = [
        ("grpc.enable_http_proxy", 0),
        ("grpc.keepalive_time_ms", KEEPALIVE_MS),
        ("grpc.http2.ping_timeout_ms", KEEPALIVE_MS),
    ]
    credentials = grpc.ssl_channel_credentials(CERTIFICATE.read_bytes())
    stub = example.services.InventoryStub(grpc.secure_channel(f"127.0.0.1:{port}", credentials, options))
    with contextlib.closing(sqlite3.connect("requests.sqlite", timeout=60, isolation_level=None)) as saved:
        saved.execute("PRAGMA synchronous = EXTRA")
        while True:
            for key, change in saved.execute("SELECT key, change FROM requests WHERE outcome IS NULL").fetchall():
                request = example.messages.Adjustment(request_id=key, item="bicycle", change=change)
                saved.execute("UPDATE requests SET outcome = ? WHERE key = ?", (outcome_of(stub, request), key))
            time.sleep(0.05)


if __name__ == "__main__":
    logging.basicConfig()
    command, *ports = sys.argv[1:]
    {"serve": serve, "send": send}[command](*ports)
