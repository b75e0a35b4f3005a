"""The parts of the order system that a learner crashes by hand in a `Panel`, and their running audit."""

from __future__ import annotations

import json
import time
from collections.abc import Callable
from concurrent import futures
from typing import TYPE_CHECKING

import grpc
import pika

from labsupport.lessons.l14_order_system import pieces
from labsupport.lessons.l14_order_system.parts import OUTAGES
from labsupport.services.etcd_client import read
from labsupport.services.network.ports import free_port

if TYPE_CHECKING:
    from labsupport.services import RabbitMQ

PAUSE_S = 0.5  # The relay polls at this interval, and the packer retries after it.


class LiveShop:
    """The order system as functions for `spawn` and `Panel`. Creating it empties the queue `pack`.

    Args:
        store: The URL of an empty etcd.
        broker: The URL of RabbitMQ.

    >>> from labsupport import Etcd, RabbitMQ
    >>> from labsupport.lessons.l14_order_system.live_shop import LiveShop
    >>> with Etcd() as etcd, RabbitMQ() as rabbitmq:
    ...     LiveShop(etcd.url, rabbitmq.url).orders()
    {'paid': 0, 'packed': 0}
    """

    def __init__(self, store: str, broker: str) -> None:
        self._store = store
        self._broker = broker
        self._address = f"127.0.0.1:{free_port()}"
        self._finished: set[str] = set()  # The requests for these orders have returned or failed.
        self._lost = 0
        with pika.BlockingConnection(pika.URLParameters(broker)) as connection:
            channel = connection.channel()
            channel.queue_declare(pieces.QUEUE, durable=True)
            channel.queue_purge(pieces.QUEUE)

    def customers(self) -> str:
        """Request the payment of a new order, without retrying, and return what the customer saw."""
        order = f"order-{len(self._finished) + 1}"
        try:
            with grpc.insecure_channel(self._address) as channel:
                channel.unary_unary("/shop.Shop/Pay")(order.encode())
        except grpc.RpcError:
            return f"{order} failed"
        finally:
            self._finished.add(order)
        return f"{order} confirmed"

    def api(self, pay: Callable[[str, str, str], object], store: str) -> None:
        """Serve payment requests over gRPC forever.

        Args:
            pay: The payment function.
            store: The URL at which it reaches etcd, such as a `Proxy`'s.
        """

        def serve(request: bytes, context: grpc.ServicerContext) -> bytes:
            order = request.decode()
            print("paying", order)
            try:
                pay(store, self._broker, order)
            except OUTAGES as outage:
                print("failed", order)
                context.abort(grpc.StatusCode.UNAVAILABLE, repr(outage))
            print("finished", order)
            return b"paid"

        handlers = {"Pay": grpc.unary_unary_rpc_method_handler(serve)}
        service = grpc.method_handlers_generic_handler("shop.Shop", handlers)
        server = grpc.server(futures.ThreadPoolExecutor(1), handlers=[service])
        server.add_insecure_port(self._address)
        server.start()
        print("ready")
        server.wait_for_termination()

    def scheduler(self, relay: Callable[[str, str], object]) -> None:
        """Call a relay twice a second forever, also after its connections have broken.

        Args:
            relay: The function that publishes the outbox.
        """
        while True:
            try:
                relay(self._store, self._broker)
            except OUTAGES:
                print("relay failed")
            else:
                print("relay returned")
            time.sleep(PAUSE_S)

    def packer(self) -> None:
        """Pack and then acknowledge each event forever. Wait through an outage of etcd, and reconnect to RabbitMQ."""
        while True:
            try:
                with pika.BlockingConnection(pika.URLParameters(self._broker)) as connection:
                    channel = connection.channel()
                    channel.basic_qos(prefetch_count=1)
                    for method, _, body in channel.consume(pieces.QUEUE):
                        self._pack_when_etcd_responds(connection, body)
                        print("packed", json.loads(body)["order"])
                        channel.basic_ack(method.delivery_tag)
            except OUTAGES:
                print("reconnecting")
            time.sleep(PAUSE_S)

    def _pack_when_etcd_responds(self, connection: pika.BlockingConnection, body: bytes) -> None:
        """Keep the event while etcd is down, because each reconnection would count toward a delivery limit."""
        while True:
            try:
                pieces.pack(self._store, body)
                return
            except OSError:
                print("waiting for etcd")
                connection.sleep(PAUSE_S)

    def orders(self) -> dict[str, int]:
        """Return the numbers of paid and of packed orders."""
        packed = self._orders_under("parcels/")  # Read second, it could briefly exceed the paid orders.
        return {"paid": len(self._orders_under("orders/")), "packed": len(packed)}

    def audit(self, rabbitmq: RabbitMQ) -> dict[str, int]:
        """Return how many orders are paid and will never be packed, and how many are packed but not paid.

        Args:
            rabbitmq: The broker. Each event in its queue or in the outbox may still become a parcel.
        """
        # Look in the direction in which orders travel, so that none slips past.
        finished = self._finished.copy()
        paid = self._orders_under("orders/") & finished
        pending = len(read(self._store, "outbox/")[0]) + sum(rabbitmq.queue_depth(pieces.QUEUE))
        packed = self._orders_under("parcels/") & finished
        unpacked = len(paid - packed)
        # A pending event may belong to a newer order, so only a parcel takes back a loss that has been counted.
        self._lost = min(unpacked, max(self._lost, unpacked - pending))
        return {"lost orders": self._lost, "free parcels": len(packed - paid)}

    def _orders_under(self, prefix: str) -> set[str]:
        return {key.split("/")[1] for key in read(self._store, prefix)[0]}
