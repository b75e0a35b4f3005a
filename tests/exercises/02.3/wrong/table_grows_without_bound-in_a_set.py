"""Keeps the last reply only, and all the numbers."""

import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.lock = threading.Lock()
        self.done = {}

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "amount")
        with self.lock:
            self.all = getattr(self, "all", set())
            self.all.add((request.client, request.number))
            if request.client in self.done:
                number, reply = self.done[request.client]
                if request.number == number:
                    return reply
                if request.number < number:
                    context.abort(grpc.StatusCode.ABORTED, "too old")
            balance = self.ledger.add(request.account, request.amount)
            reply = pb.DepositReply(balance=balance)
            self.done[request.client] = (request.number, reply)
            return reply


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _attempt in range(attempts):
            try:
                reply = self.stub.Deposit(request, timeout=timeout_s)
                return ("done", reply.balance)
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return ("refused", None)
        return ("unknown", None)
