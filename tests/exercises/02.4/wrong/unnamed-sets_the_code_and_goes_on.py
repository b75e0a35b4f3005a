"""Sets the status of a failed Price, but goes on to call Take."""

import itertools

import greeter_pb2_grpc
import grpc

MAX_TIMEOUT_S = 10
INITIAL_BACKOFF_S = 0.05


class GaveUp(Exception):
    def __init__(self, code):
        self.code = code


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot = depot
        self.sleep = sleep
        self.random = random

    def call(self, rpc, order, context):
        left = context.time_remaining()
        left = MAX_TIMEOUT_S if left is None else min(left, MAX_TIMEOUT_S)
        if left <= 0:
            raise GaveUp(grpc.StatusCode.DEADLINE_EXCEEDED)
        try:
            return rpc(order, timeout=left)
        except grpc.RpcError as error:
            raise GaveUp(error.code()) from error

    def price(self, order, context):
        for attempt in itertools.count():
            try:
                return self.call(self.depot.Price, order, context)
            except GaveUp as failure:
                pause = self.random() * INITIAL_BACKOFF_S * 2**attempt
                left = context.time_remaining()
                if failure.code is not grpc.StatusCode.UNAVAILABLE or (left is not None and pause >= left):
                    raise
            self.sleep(pause)

    def Buy(self, order, context):
        receipt = None
        try:
            receipt = self.price(order, context)
        except GaveUp as failure:
            context.set_code(failure.code)
        try:
            self.call(self.depot.Take, order, context)
        except GaveUp as failure:
            context.set_code(failure.code)
        return receipt
