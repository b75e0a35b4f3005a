"""Counts attempts and does not look at the clock."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        ends = time.monotonic() + min(context.time_remaining(), 10)
        try:
            receipt = self.price(order, ends)
            self.depot.Take(order, timeout=ends - time.monotonic())
            return receipt
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())

    def price(self, order, ends):
        longest = 0.05
        for attempt in range(50):
            try:
                return self.depot.Price(order, timeout=max(0.05, ends - time.monotonic()))
            except grpc.RpcError as error:
                wait = self.random() * longest
                if error.code() != grpc.StatusCode.UNAVAILABLE or attempt == 49:
                    raise
            self.sleep(wait)
            longest *= 2
