"""The depot is called through futures, which are cancelled when the customer's call ends; the code is read without
exceptions."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def finished(self, method, order, context):
        left = context.time_remaining()
        if left <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "too late")
        if not context.is_active():
            context.abort(grpc.StatusCode.CANCELLED, "the customer has gone")
        call = method.future(order, timeout=min(left, 10))
        if not context.add_callback(call.cancel):
            call.cancel()
        call.code()  # waits for the end of the call
        return call

    def Buy(self, order, context):
        longest = 0.05
        while (price := self.finished(self.depot.Price, order, context)).code() == grpc.StatusCode.UNAVAILABLE:
            self.sleep(min(longest * self.random(), context.time_remaining()))
            longest *= 2
        if price.code() != grpc.StatusCode.OK:
            context.abort(price.code(), "Price failed")
        take = self.finished(self.depot.Take, order, context)
        if take.code() != grpc.StatusCode.OK:
            context.abort(take.code(), "Take failed")
        return price.result()
