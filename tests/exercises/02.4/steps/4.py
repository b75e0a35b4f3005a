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

        backoff_s = INITIAL_BACKOFF_S
        while True:
            try:
                receipt = self.depot.Price(order, timeout=time_left())
                break
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details())
            delay_s = self.random() * backoff_s
            self.sleep(delay_s)
            backoff_s *= 2

        try:
            self.depot.Take(order, timeout=time_left())
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
