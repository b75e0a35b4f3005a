"""Calls with .future() and looks at codes; sets the code and returns."""

import time

import greeter_pb2
import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def ask(self, method, order, deadline):
        """(code, text, receipt) of one call within the deadline."""
        left = deadline - time.monotonic()
        if left <= 0:
            return grpc.StatusCode.DEADLINE_EXCEEDED, "no time left", None
        call = method.future(order, timeout=left)
        code = call.code()
        return code, call.details(), call.result() if code == grpc.StatusCode.OK else None

    def Buy(self, order, context):
        deadline = time.monotonic() + min(10.0, context.time_remaining())
        limit = 0.05
        code, text, priced = self.ask(self.depot.Price, order, deadline)
        while code == grpc.StatusCode.UNAVAILABLE:
            pause = limit * self.random()
            if time.monotonic() + pause >= deadline:
                break  # UNAVAILABLE is what the customer gets
            self.sleep(pause)
            limit = min(2 * limit, 1000)
            code, text, priced = self.ask(self.depot.Price, order, deadline)
        if code == grpc.StatusCode.OK:
            code, text, _ = self.ask(self.depot.Take, order, deadline)
        if code != grpc.StatusCode.OK:
            context.set_code(code)
            context.set_details(text)
            return greeter_pb2.Receipt()
        return priced
