"""Tries again whatever the depot said, as long as there is time for six attempts."""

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
        for attempt in range(6):
            try:
                return self.depot.Price(order, timeout=ends - time.monotonic())
            except grpc.RpcError:
                wait = self.random() * longest
                if attempt == 5 or time.monotonic() + wait >= ends:
                    raise
            self.sleep(wait)
            longest *= 2
