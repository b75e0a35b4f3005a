"""A Budget object knows the time, ten seconds together, and raises an RpcError of its own when it is spent; Price
is retried by recursion."""

import time

import greeter_pb2_grpc
import grpc


class Spent(grpc.RpcError):
    def code(self):
        return grpc.StatusCode.DEADLINE_EXCEEDED


class Budget:
    def __init__(self, context):
        self.context, self.end = context, time.monotonic() + 10

    @property
    def seconds(self):
        own, customers = self.end - time.monotonic(), self.context.time_remaining()
        seconds = own if customers is None else min(own, customers)
        if seconds <= 0 or not self.context.is_active():
            raise Spent()
        return seconds


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def price(self, order, budget, up_to=0.05):
        try:
            return self.depot.Price(order, timeout=budget.seconds)
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE:
                raise
        wait = up_to * self.random()
        if wait >= budget.seconds:
            raise Spent()
        self.sleep(wait)
        return self.price(order, budget, 2 * up_to)

    def Buy(self, order, context):
        budget = Budget(context)
        try:
            receipt = self.price(order, budget)
            self.depot.Take(order, timeout=budget.seconds)
        except grpc.RpcError as error:
            context.abort(error.code(), "the purchase failed")
        return receipt
