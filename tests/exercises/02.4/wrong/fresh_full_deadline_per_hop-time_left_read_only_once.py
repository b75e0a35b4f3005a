"""What is left is read once and given to every call, so later calls may run past the deadline. Breaks 'no call and
no wait outlasts the customer's deadline'."""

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
        timeout = self.budget(context)
        while context.is_active():
            try:
                receipt = self.depot.Price(order, timeout=timeout)
                break
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE:
                    context.abort(error.code(), "no price")
            self.sleep(min(self.random() * ceiling, context.time_remaining()))
            ceiling *= 2
        else:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "no time is left")
        try:
            self.depot.Take(order, timeout=timeout)
        except grpc.RpcError as error:
            context.abort(error.code(), "could not take it")
        return receipt
