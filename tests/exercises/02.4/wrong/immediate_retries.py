"""Asks again at once."""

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
        while True:
            try:
                return self.depot.Price(order, timeout=ends - time.monotonic())
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE or time.monotonic() >= ends:
                    raise
