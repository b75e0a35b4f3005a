"""Take stands inside the retry loop, so UNAVAILABLE from it repeats it. Breaks 'Call Take once'."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def budget(self, context):
        left = context.time_remaining()
        if left <= 0 or not context.is_active():
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time is left")
        return min(left, 10)

    def Buy(self, order, context):
        ceiling = 0.05
        while True:
            try:
                receipt = self.depot.Price(order, timeout=self.budget(context))
                self.depot.Take(order, timeout=self.budget(context))
                return receipt
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), "the depot failed")
            self.sleep(min(self.random() * ceiling, context.time_remaining()))
            ceiling *= 2
