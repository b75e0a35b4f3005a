"""Only the last deposit of the whole bank is remembered, not that of each client."""

import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.lock = threading.Lock()
        self.last = None, 0, None  # client, number, reply

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount must be above 0")
        with self.lock:
            client, number, reply = self.last
            if client != request.client:
                number = 0
            if request.number < number:
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "an old deposit")
            if request.number > number:
                reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
                self.last = request.client, request.number, reply
            return reply


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            try:
                return "done", self.stub.Deposit(request, timeout=timeout_s).balance
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
        return "unknown", None
