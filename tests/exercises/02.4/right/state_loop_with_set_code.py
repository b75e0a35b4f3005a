"""One loop goes through both steps and knows by the receipt where it is. Failures are given with set_code and an
empty receipt."""

import greeter_pb2
import greeter_pb2_grpc
import grpc


class Shop(greeter_pb2_grpc.ShopServicer):
    def __init__(self, depot, sleep, random):
        self.depot, self.sleep, self.random = depot, sleep, random

    def Buy(self, order, context):
        receipt, failures = None, 0
        code = grpc.StatusCode.DEADLINE_EXCEEDED
        while context.is_active():
            timeout = min(10.0, context.time_remaining())
            if timeout <= 0:
                break
            try:
                if receipt is None:
                    receipt = self.depot.Price(order, timeout=timeout)
                else:
                    self.depot.Take(order, timeout=timeout)
                    return receipt
            except grpc.RpcError as error:
                if receipt is not None or error.code() != grpc.StatusCode.UNAVAILABLE:
                    code = error.code()
                    break
                wait = self.random() * 0.05 * 2**failures
                failures += 1
                if wait > context.time_remaining():
                    break
                self.sleep(wait)
        context.set_code(code)
        context.set_details("nothing was sold, as far as we know")
        return greeter_pb2.Receipt()
