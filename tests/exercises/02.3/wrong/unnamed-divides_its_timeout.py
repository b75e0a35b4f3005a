"""Gives each attempt its share of timeout_s, and not all of it."""

import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger, self.last, self.lock = ledger, {}, threading.Lock()

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount must be positive")
        with self.lock:
            last, reply = self.last.get(request.client, (0, None))
            if request.number < last:
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "an older copy")
            if request.number > last:
                reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
                self.last[request.client] = request.number, reply
            return reply


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            try:
                return "done", self.stub.Deposit(request, timeout=timeout_s / attempts).balance
            except grpc.RpcError as error:
                if error.code() is grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
        return "unknown", None
