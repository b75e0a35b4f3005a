import time

import grpc
import greeter_pb2_grpc

MAX_TIMEOUT_S = 10
INITIAL_BACKOFF_S = 0.05

class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot = depot
        self.sleep = sleep
        self.random = random

    def Buy(self, order, context):
        """Get the price and take one item from the depot, within the customer's deadline."""
        deadline = time.monotonic() + min(context.time_remaining(), MAX_TIMEOUT_S)

        def time_left():
            return deadline - time.monotonic()

        receipt = self.depot.Price(order, timeout=time_left())
        self.depot.Take(order, timeout=time_left())
        return receipt
