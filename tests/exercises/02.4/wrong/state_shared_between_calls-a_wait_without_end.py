"""The bound of the waits is kept on self and never set back: after some customers it is beyond all time."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random
        self.ceiling = 0.05

    def ask(self, method, order, context):
        left = context.time_remaining()
        if left <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time left")
        return method(order, timeout=min(left, 10))

    def price(self, order, context):
        while True:
            try:
                return self.ask(self.depot.Price, order, context)
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    raise
            self.sleep(min(self.random() * self.ceiling, context.time_remaining()))
            self.ceiling *= 2

    def Buy(self, order, context):
        try:
            receipt = self.price(order, context)
            self.ask(self.depot.Take, order, context)
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
        return receipt
