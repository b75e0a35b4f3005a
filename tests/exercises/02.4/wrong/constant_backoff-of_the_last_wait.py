"""Doubles the last wait, not the bound from which it was drawn: in the long run the waits do not grow."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def ask(self, method, order, context):
        left = context.time_remaining()
        if left <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the customer's time is up")
        return method(order, timeout=min(10, left))

    def Buy(self, order, context):
        wait = 0.05
        while True:
            try:
                receipt = self.ask(self.depot.Price, order, context)
                break
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details())
            wait *= self.random()
            self.sleep(min(wait, context.time_remaining()))
            wait *= 2
        try:
            self.ask(self.depot.Take, order, context)
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
