"""The code that several wrong answers to 02.3 share. Each adds its own mistake with `edited_answer`."""

import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.lock = threading.Lock()
        self.clients = {}

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount must be positive")
        with self.lock:
            replies = self.clients.setdefault(request.client, {})
            if request.number in replies:
                return replies[request.number]
            if replies and request.number < max(replies):
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "too old to know")
            balance = self.ledger.add(request.account, request.amount)
            replies[request.number] = pb.DepositReply(balance=balance)
            if len(replies) > 10:
                del replies[min(replies)]
            return replies[request.number]


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _attempt in range(attempts):
            try:
                reply = self.stub.Deposit(request, timeout=timeout_s)
                return "done", reply.balance
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
        return "unknown", None
