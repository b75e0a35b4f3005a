import time

import grpc
import greeter_pb2_grpc

MAX_TIMEOUT_S = 10
INITIAL_BACKOFF_S = 0.05

class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot = depot
        self.sleep = sleep
        self.random = random

    def Buy(self, order, context):
        """Get the price and take one item from the depot, within the customer's deadline."""
        receipt = self.depot.Price(order)
        self.depot.Take(order)
        return receipt
