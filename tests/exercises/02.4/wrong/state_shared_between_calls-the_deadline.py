"""Keeps the deadline on self, where the next customer's replaces it."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        self.end = time.monotonic() + min(10, context.time_remaining())

        def left():
            seconds = self.end - time.monotonic()
            if seconds <= 0:
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time is left")
            return seconds

        longest = 0.05
        try:
            while True:
                try:
                    receipt = self.depot.Price(order, timeout=left())
                    break
                except grpc.RpcError as error:
                    if error.code() != grpc.StatusCode.UNAVAILABLE:
                        raise
                wait = self.random() * longest
                if wait >= left():
                    context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time for another try")
                self.sleep(wait)
                longest *= 2
            self.depot.Take(order, timeout=left())
            return receipt
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
