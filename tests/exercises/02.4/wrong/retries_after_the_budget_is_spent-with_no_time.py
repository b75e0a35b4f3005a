"""Goes on with a time limit of zero when the time is over; such calls may succeed."""

import time

import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        end = time.monotonic() + min(10, context.time_remaining())

        def left():
            return max(0, end - time.monotonic())

        longest = 0.05
        try:
            while True:
                try:
                    receipt = self.depot.Price(order, timeout=left())
                    break
                except grpc.RpcError as error:
                    if error.code() != grpc.StatusCode.UNAVAILABLE:
                        raise
                self.sleep(min(self.random() * longest, left()))
                longest *= 2
            self.depot.Take(order, timeout=left())
            return receipt
        except grpc.RpcError as error:
            context.abort(error.code(), error.details())
