"""One function makes both calls and is told which codes to retry; the waits come from an endless generator."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def waits(self):
        limit = 0.05
        while True:
            yield limit * self.random()
            limit += limit

    def call(self, method, order, context, retry_on=()):
        waits = self.waits()
        while context.is_active() and (left := context.time_remaining()) > 0:
            try:
                return method(order, timeout=min(10, left))
            except grpc.RpcError as error:
                if error.code() not in retry_on:
                    context.abort(error.code(), f"depot: {error.details()}")
            wait = next(waits)
            if wait >= context.time_remaining():
                break
            self.sleep(wait)
        context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "out of time")

    def Buy(self, order, context):
        receipt = self.call(self.depot.Price, order, context, retry_on=[grpc.StatusCode.UNAVAILABLE])
        self.call(self.depot.Take, order, context)
        return receipt
