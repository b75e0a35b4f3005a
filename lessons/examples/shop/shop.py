"""The card shop of the tour's last notebook. Each command runs one of its parts.

    python shop.py api
    python shop.py worker
    python shop.py reporter ann
    python shop.py dashboard
    python shop.py order order-1 Ada

LAB_RABBITMQ_URL, LAB_REDIS_URL and LAB_NATS_URL hold the servers' addresses. The API listens on SHOP_ADDRESS, or
127.0.0.1:50070. In another project, keep cards.proto beside this file, and install the clients:

    pip install grpcio grpcio-tools nats-py pika redis

Limits: a repeated order counts twice, until you replace save_card and count_cards with your answer to task T.7. A
worker, a reporter or the dashboard exits when it loses a server, and you must restart it. The API opens a connection
for each order, a malformed job crashes every worker, and two reporters can briefly lead at once. A power
failure can lose accepted orders, both in RabbitMQ's classic queue and in Redis. If you use your own Redis, start it
with `appendonly yes`, as the course does. By default, even a crash of its process loses every order since its last
snapshot.
"""

import argparse
import asyncio
import importlib
import json
import logging
import os
import shutil
import signal
import socket
import sys
import tempfile
from concurrent import futures
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

import grpc
import nats
import pika
import redis
from grpc_tools import protoc
from pika.adapters.utils.connection_workflow import AMQPConnectorException


# Replace these two functions with your answer to task T.7, and restart the workers and reporters.
def save_card(store: redis.Redis, order_id: str, card: str) -> None:
    store.rpush("list-of-cards", card)


def count_cards(store: redis.Redis) -> int:
    return store.llen("list-of-cards")


ADDRESS = os.environ.get("SHOP_ADDRESS", "127.0.0.1:50070")
START_SERVERS = "Run `python -m labsupport up rabbitmq redis nats`, and paste its export lines into this terminal."
RABBITMQ_ERRORS = (pika.exceptions.AMQPError, AMQPConnectorException, socket.gaierror)

# A larger project would run protoc when it is built.
with tempfile.TemporaryDirectory() as folder:
    contract = Path(__file__).with_name("cards.proto")
    if not contract.is_file():
        sys.exit(f"{contract} is missing. Copy it together with this program.")
    shutil.copy(contract, folder)  # protoc cannot read from a folder whose name contains a colon.
    outputs = [f"--python_out={folder}", f"--grpc_python_out={folder}"]
    if protoc.main(["protoc", f"--proto_path={folder}", *outputs, f"{folder}/cards.proto"]) != 0:
        sys.exit("Cannot compile cards.proto.")
    sys.path.insert(0, folder)
    cards_pb2 = importlib.import_module("cards_pb2")
    cards_pb2_grpc = importlib.import_module("cards_pb2_grpc")
    sys.path.remove(folder)


class CardShop(cards_pb2_grpc.CardShopServicer):
    def OrderCard(self, request: Any, context: grpc.ServicerContext) -> Any:
        job = json.dumps([request.id, request.name])
        persistent = pika.BasicProperties(delivery_mode=pika.DeliveryMode.Persistent)
        try:
            with pika.BlockingConnection(pika.URLParameters(url_of("RabbitMQ"))) as connection:
                channel = connection.channel()
                channel.queue_declare("orders", durable=True)
                channel.confirm_delivery()
                channel.basic_publish("", "orders", job, persistent, mandatory=True)
        except RABBITMQ_ERRORS:
            context.abort(grpc.StatusCode.UNAVAILABLE, "the API cannot use RabbitMQ")
        return cards_pb2.Receipt(status="accepted")


def run_api() -> None:
    pika.BlockingConnection(pika.URLParameters(url_of("RabbitMQ"))).close()  # Report a wrong address at once.
    # By default, a second server could listen on the same port and silently take half of the connections.
    server = grpc.server(futures.ThreadPoolExecutor(), options=[("grpc.so_reuseport", 0)])
    cards_pb2_grpc.add_CardShopServicer_to_server(CardShop(), server)
    try:
        port = server.add_insecure_port(ADDRESS)
    except RuntimeError:
        sys.exit(f"Cannot listen on {ADDRESS}. If an API is running there, stop it, or set another SHOP_ADDRESS.")
    server.start()
    print(f"listening on port {port}", flush=True)
    server.wait_for_termination()


def run_worker() -> None:
    store = redis.Redis.from_url(url_of("Redis"), decode_responses=True)
    channel = pika.BlockingConnection(pika.URLParameters(url_of("RabbitMQ"))).channel()
    channel.queue_declare("orders", durable=True)
    channel.basic_qos(prefetch_count=1)
    for delivery, _properties, body in channel.consume("orders"):
        order_id, name = json.loads(body)
        save_card(store, order_id, f"Hello, {name}")
        channel.basic_ack(delivery.delivery_tag)
        print(f"saved {order_id}", flush=True)


def campaign(store: redis.Redis, name: str) -> bool | None:
    if store.get("leader") == name:
        return store.expire("leader", 5)
    return store.set("leader", name, nx=True, ex=5)


async def run_reporter(name: str) -> None:
    store = redis.Redis.from_url(url_of("Redis"), decode_responses=True)
    async with await connect_to_nats() as nc:
        while True:
            if campaign(store, name):
                await nc.publish("reports", f"{name} counts {count_cards(store)}".encode())
            await asyncio.sleep(2)


async def run_dashboard() -> None:
    async with await connect_to_nats() as nc:
        subscription = await nc.subscribe("reports")
        previous = None
        async for message in subscription.messages:
            if message.data != previous:
                print(message.data.decode(), flush=True)
            previous = message.data
    raise nats.errors.ConnectionClosedError


def order_card(order_id: str, name: str) -> None:
    with grpc.insecure_channel(ADDRESS) as customer:
        stub = cards_pb2_grpc.CardShopStub(customer)
        # The API may still be starting, so wait for it until the deadline.
        receipt = stub.OrderCard(cards_pb2.Order(id=order_id, name=name), timeout=10, wait_for_ready=True)
    print(f"{name}'s order: {receipt.status}")


async def connect_to_nats() -> nats.NATS:
    """Connect without the default two minutes of retries, each of which logs a traceback."""
    logging.getLogger("nats").setLevel(logging.CRITICAL)
    return await nats.connect(url_of("NATS"), allow_reconnect=False, max_reconnect_attempts=1)


def url_of(server: str) -> str:
    """Return a server's address from the environment. For a cluster, return that of its first node."""
    variable = f"LAB_{server.upper()}_URL"
    url = os.environ.get(variable, "").split(",")[0]
    if not url:
        sys.exit(f"{variable} is not set. {START_SERVERS}")
    scheme = {"RabbitMQ": "amqp", "Redis": "redis", "NATS": "nats"}[server]
    try:
        parts = urlsplit(url)
        if parts.scheme.startswith(scheme) and parts.hostname and parts.port != 0:
            return url
    except ValueError:
        pass
    sys.exit(f"{variable} does not have the form {scheme}://HOST:PORT. {START_SERVERS}")


def explain(server: str, error: Exception) -> str:
    reason = str(error) or type(error).__name__
    return f"Cannot use {server}: {reason}\nIt may be down, or have a new address. {START_SERVERS}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    roles = parser.add_subparsers(dest="role", required=True)
    roles.add_parser("api")
    roles.add_parser("worker")
    roles.add_parser("reporter").add_argument("name")
    roles.add_parser("dashboard")
    order = roles.add_parser("order")
    order.add_argument("order_id")
    order.add_argument("name")
    args = parser.parse_args()

    # Every part is safe to kill at any moment, so Ctrl-C simply ends it, as SIGTERM does.
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    try:
        if args.role == "api":
            run_api()
        elif args.role == "worker":
            run_worker()
        elif args.role == "reporter":
            asyncio.run(run_reporter(args.name))
        elif args.role == "dashboard":
            asyncio.run(run_dashboard())
        else:
            order_card(args.order_id, args.name)
    except RABBITMQ_ERRORS as error:
        sys.exit(explain("RabbitMQ", error))
    except (redis.ConnectionError, redis.TimeoutError) as error:
        sys.exit(explain("Redis", error))
    except (nats.errors.Error, asyncio.TimeoutError) as error:
        sys.exit(explain("NATS", error))
    except grpc.RpcError as error:
        advice = f"Make sure that RabbitMQ and the API at {ADDRESS} are running, and order again."
        sys.exit(f"{args.name}'s order: {error.code().name} ({error.details()})\n{advice}")


if __name__ == "__main__":
    main()
