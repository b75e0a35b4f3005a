"""Waits in slices, so as to notice a customer who leaves."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        end = time.monotonic() + min(10, context.time_remaining())

        def left():
            seconds = end - time.monotonic()
            if seconds <= 0 or not context.is_active():
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the time is over")
            return seconds

        longest = 0.05
        while True:
            try:
                receipt = self.depot.Price(order, timeout=left())
                break
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details())
            wait = min(self.random() * longest, left())
            while wait > 0:
                self.sleep(min(wait, 0.1))
                wait -= 0.1
                left()
            longest *= 2
        try:
            self.depot.Take(order, timeout=left())
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
