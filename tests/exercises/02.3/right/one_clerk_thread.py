"""No lock: an executor with a single thread handles deposits one after the other. The teller counts its attempts
down and decides with match."""

import time
from concurrent.futures import ThreadPoolExecutor

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.clerk = ThreadPoolExecutor(max_workers=1)
        self.numbers, self.balances = {}, {}

    def book(self, request):
        known = self.numbers.get(request.client, 0)
        if request.number < known:
            return None
        if request.number != known:
            self.balances[request.client] = self.ledger.add(request.account, request.amount)
            self.numbers[request.client] = request.number
        return self.balances[request.client]

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "amount too small")
        balance = self.clerk.submit(self.book, request).result()
        if balance is None:
            context.abort(grpc.StatusCode.OUT_OF_RANGE, "that number is forgotten")
        return pb.DepositReply(balance=balance)


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        while attempts > 0:
            attempts -= 1
            try:
                return "done", self.stub.Deposit(request, timeout=timeout_s).balance
            except grpc.RpcError as error:
                match error.code():
                    case grpc.StatusCode.INVALID_ARGUMENT:
                        return "refused", None
                    case grpc.StatusCode.OUT_OF_RANGE:
                        break
                    case grpc.StatusCode.UNAVAILABLE if attempts:
                        time.sleep(0.3)  # until the channel knows that its connection is gone
        return "unknown", None
