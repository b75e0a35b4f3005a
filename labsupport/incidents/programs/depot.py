"""Serve the Depot service, which ships orders and reports stock levels."""

import logging
import random
import threading
from concurrent import futures
from pathlib import Path

import grpc
import settings
from grpc_health.v1 import health, health_pb2_grpc
from grpc_reflection.v1alpha import reflection

from labsupport.incidents import backend
from labsupport.lessons import protos

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s", datefmt="%H:%M:%S")
messages, services = protos.load(Path(__file__).with_name("depot.proto"))


class Depot:
    def Ship(self, request, context):
        logging.info("Ship %s, items=%d, request %s", request.order_id, request.items, request.request_id)
        if request.items <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "an order needs at least one item")
        if not backend.was_handled(request.request_id):
            try:
                order = {"id": request.order_id, "items": request.items}
                parcel = backend.prepare(order, keep_going=context.is_active)
            except backend.Abandoned as error:
                logging.warning("%s: %s", request.order_id, error)
                context.abort(grpc.StatusCode.CANCELLED, "the call has ended")
            else:
                backend.complete(parcel)
                backend.remember(request.request_id)
                logging.info("%s: shipped", request.order_id)
        return messages.ShipResponse()

    def WatchStock(self, request, context):
        logging.info("WatchStock %s", request.name)
        ended = threading.Event()
        context.add_callback(ended.set)
        while context.is_active():
            yield messages.Stock(count=random.randint(20, 90))
            ended.wait(settings.STOCK_INTERVAL_S)


server = grpc.server(futures.ThreadPoolExecutor(max_workers=settings.DEPOT_MAX_WORKERS))
services.add_DepotServicer_to_server(Depot(), server)
health_pb2_grpc.add_HealthServicer_to_server(health.HealthServicer(), server)
reflection.enable_server_reflection([health.SERVICE_NAME], server)
server.add_insecure_port(settings.DEPOT_ADDRESS)
server.start()
logging.info("started")
server.wait_for_termination()
