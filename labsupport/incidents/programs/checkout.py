"""Send each accepted order to the depot, and retry until the depot responds with OK."""

import itertools
import logging
import time
import uuid
from pathlib import Path

import grpc
import settings

from labsupport.incidents import backend
from labsupport.lessons import protos

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s", datefmt="%H:%M:%S")
messages, services = protos.load(Path(__file__).with_name("checkout.proto"))
depot = services.DepotStub(grpc.insecure_channel(settings.DEPOT_ADDRESS, settings.CHANNEL_OPTIONS))

client_id = f"{settings.REGION}-{uuid.uuid4().hex[:6]}"
request_numbers = itertools.count(1)


def ship(order):
    request = messages.ShipRequest(
        request_id=f"{client_id}/{next(request_numbers)}",
        order_id=order["id"],
        customer=order["customer"],
        items=order["items"],
    )
    while True:
        try:
            depot.Ship(request, timeout=settings.SHIP_TIMEOUT_S)
        except grpc.RpcError as error:
            logging.warning("Ship %s, items=%d: %s", order["id"], order["items"], error.code().name)
            time.sleep(settings.RETRY_DELAY_S)
        else:
            logging.info("Ship %s, items=%d: OK", order["id"], order["items"])
            return


logging.info("started")
sent = set()
while True:
    for order in backend.waiting_orders("web"):
        if order["id"] not in sent:
            ship(order)
            sent.add(order["id"])
    time.sleep(0.5)
