"""Waits before its first attempt, too, as the wait stands at the top of the loop."""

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

        longest = 0.025
        while True:
            self.sleep(min(self.random() * longest, left()))
            longest *= 2
            try:
                receipt = self.depot.Price(order, timeout=left())
                break
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), error.details())
        try:
            self.depot.Take(order, timeout=left())
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
