"""Takes one first, so that nobody else gets it, and then asks for the price."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def left(self, context, end):
        """The seconds that the next call or wait may take."""
        seconds = min(end - time.monotonic(), context.time_remaining())
        if seconds <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the time is over")
        return seconds

    def Buy(self, order, context):
        end = time.monotonic() + 10
        limit = 0.05
        try:
            self.depot.Take(order, timeout=self.left(context, end))
        except grpc.RpcError as error:
            context.abort(error.code(), error.details() or "")
        while True:
            try:
                return self.depot.Price(order, timeout=self.left(context, end))
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details() or "")
            wait = self.random() * limit
            if wait >= self.left(context, end):
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time for another attempt")
            self.sleep(wait)
            limit = min(2 * limit, 1000)
