"""Gives each call half a second at least, so that it has a chance."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def ask(self, method, order, context):
        left = context.time_remaining()
        if left <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the time is over")
        return method(order, timeout=min(max(left, 0.5), 10))

    def price(self, order, context):
        longest = 0.05
        while True:
            try:
                return self.ask(self.depot.Price, order, context)
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    raise
            self.sleep(min(self.random() * longest, context.time_remaining()))
            longest *= 2

    def Buy(self, order, context):
        try:
            receipt = self.price(order, context)
            self.ask(self.depot.Take, order, context)
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
