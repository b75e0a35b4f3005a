"""A copy waits for the future that the first one fills."""

import threading
from concurrent.futures import Future

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    """The second copy waits for the future that the first one fills."""

    def __init__(self, ledger):
        self.ledger, self.lock, self.latest = ledger, threading.Lock(), {}

    def Deposit(self, request, context):
        if not request.amount > 0:
            context.set_code(grpc.StatusCode.INVALID_ARGUMENT)
            context.set_details("nothing to deposit")
            return pb.DepositReply()
        with self.lock:
            number, future = self.latest.get(request.client, (0, None))
            mine = request.number > number
            if mine:
                future = Future()
                self.latest[request.client] = request.number, future
        if request.number < number:
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, "stale copy")
        if mine:
            future.set_result(pb.DepositReply(balance=self.ledger.add(request.account, request.amount)))
        return future.result()


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        import time

        for attempt in range(attempts):
            time.sleep(0.01 * attempt)
            try:
                reply = self.stub.Deposit(request, timeout=timeout_s)
                return ("done", reply.balance)
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return ("refused", None)
        return ("unknown", None)
