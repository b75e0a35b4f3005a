"""Asks context.time_remaining() each time, and gives each call ten seconds at most."""

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        tries = 0
        price = None
        while price is None:
            time_left = min(context.time_remaining(), 10)
            if time_left <= 0 or not context.is_active():
                context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "too late")
            try:
                price = self.depot.Price(order, timeout=time_left)
            except grpc.RpcError as e:
                if e.code() == grpc.StatusCode.UNAVAILABLE:
                    wait = self.random() * 0.05 * (2 ** min(tries, 20))
                    tries = tries + 1
                    if wait > context.time_remaining():
                        context.abort(grpc.StatusCode.UNAVAILABLE, "the depot does not answer")
                    self.sleep(wait)
                else:
                    context.abort(e.code(), e.details())
        time_left = min(context.time_remaining(), 10)
        if time_left <= 0:
            context.abort(grpc.StatusCode.DEADLINE_EXCEEDED, "too late")
        try:
            self.depot.Take(order, timeout=time_left)
        except grpc.RpcError as e:
            context.abort(e.code(), e.details())
        return price
