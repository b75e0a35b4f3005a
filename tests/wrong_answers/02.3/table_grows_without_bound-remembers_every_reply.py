"""Every reply is kept under client and number, so copies of older deposits are answered. Breaks 'Copies of older
ones end with an error: remember no more than the last'."""

import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.lock = threading.Lock()
        self.replies = {}

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount must be positive")
        key = (request.client, request.number)
        with self.lock:
            if key not in self.replies:
                self.replies[key] = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
            return self.replies[key]


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            try:
                return "done", self.stub.Deposit(request, timeout=timeout_s, wait_for_ready=True).balance
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
        return "unknown", None
