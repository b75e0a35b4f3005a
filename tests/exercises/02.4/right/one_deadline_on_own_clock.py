"""One deadline on the monotonic clock, at most ten seconds for everything together. It gives up at once when a wait
would not fit."""

import itertools
import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        deadline = time.monotonic() + min(context.time_remaining(), 10.0)

        def left(needed=0.0):
            seconds = deadline - time.monotonic()
            if seconds <= needed or not context.is_active():
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the budget is spent")
            return seconds

        def price():
            for attempt in itertools.count():
                try:
                    return self.depot.Price(order, timeout=left())
                except grpc.RpcError as error:
                    if error.code() is not grpc.StatusCode.UNAVAILABLE:
                        raise
                pause = 0.05 * 2**attempt * self.random()
                left(needed=pause)
                self.sleep(pause)

        try:
            receipt = price()
            self.depot.Take(order, timeout=left())
            return receipt
        except grpc.RpcError as error:
            context.abort(error.code(), error.details() or "the depot failed")
