"""Show the depot's stock of each product."""

import logging
import threading
import time
from pathlib import Path

import grpc
import settings

from labsupport.lessons import protos

logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s", datefmt="%H:%M:%S")
messages, services = protos.load(Path(__file__).with_name("depot.proto"))
depot = services.DepotStub(grpc.insecure_channel(settings.DEPOT_ADDRESS, settings.CHANNEL_OPTIONS))


def follow(product):
    while True:
        try:
            for stock in depot.WatchStock(messages.Product(name=product), wait_for_ready=True):
                logging.info("%s: %d in stock", product, stock.count)
        except grpc.RpcError as error:
            logging.warning("%s: %s", product, error.code().name)
        time.sleep(0.2)


threads = [threading.Thread(target=follow, args=[product]) for product in settings.PRODUCTS]
for thread in threads:
    thread.start()
logging.info("started")
for thread in threads:
    thread.join()
