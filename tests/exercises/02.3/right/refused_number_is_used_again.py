"""Keeps five replies of each client; a refused deposit was none, and its number is free."""

import collections
import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    """Keeps the last five replies of each client."""

    def __init__(self, ledger):
        self.ledger = ledger
        self.clients = collections.defaultdict(collections.OrderedDict)
        self.locks = collections.defaultdict(threading.RLock)

    def Deposit(self, request, context):
        if request.amount < 1:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, f"{request.amount}?")
        with self.locks[request.client]:
            replies = self.clients[request.client]
            if request.number not in replies:
                if replies and request.number < max(replies):
                    context.abort(grpc.StatusCode.OUT_OF_RANGE, "forgotten")
                replies[request.number] = self.ledger.add(request.account, request.amount)
                while len(replies) > 5:
                    replies.popitem(last=False)
            return pb.DepositReply(balance=replies[request.number])


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.next = stub, client, 1

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        request = pb.DepositRequest(client=self.client, number=self.next, account=account, amount=amount)
        for _ in range(attempts):
            try:
                reply = self.stub.Deposit(request, timeout=timeout_s)
            except grpc.RpcError as error:
                if error.code() is grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None  # it was none: its number is free
            else:
                self.next += 1
                return "done", reply.balance
        self.next += 1
        return "unknown", None
