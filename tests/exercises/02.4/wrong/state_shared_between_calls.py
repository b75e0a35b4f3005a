"""Keeps the growing wait on the servicer."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random
        self.limit = 0.05

    def Buy(self, order, context):
        deadline = time.monotonic() + min(context.time_remaining(), 10)
        while True:
            left = deadline - time.monotonic()
            if left <= 0:
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "too late")
            try:
                receipt = self.depot.Price(order, timeout=left)
                break
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details())
            wait = self.random() * self.limit
            if time.monotonic() + wait > deadline:
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time for another attempt")
            self.sleep(wait)
            self.limit = self.limit * 2
        left = deadline - time.monotonic()
        if left <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "too late")
        try:
            self.depot.Take(order, timeout=left)
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
