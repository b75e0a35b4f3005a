"""Waits no longer than there is time, and looks at the clock afterwards."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        start = time.monotonic()
        budget = min(10.0, context.time_remaining() or 10.0)

        def left():
            return budget - (time.monotonic() - start)

        attempt = 0
        while left() > 0:
            try:
                price = self.depot.Price(order, timeout=left())
            except grpc.RpcError as e:
                if e.code() is not grpc.StatusCode.UNAVAILABLE:
                    return self.fail(context, e)
                self.sleep(max(0, min(left(), self.random() * 0.05 * 2**attempt)))
                attempt += 1
                continue
            if left() <= 0:
                break
            try:
                self.depot.Take(order, timeout=left())
                return price
            except grpc.RpcError as e:
                return self.fail(context, e)
        context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "the time is over")

    def fail(self, context, e):
        context.abort(e.code(), e.details())
