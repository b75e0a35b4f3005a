"""The first copy leaves a Future and does the work; later copies wait for its result. The teller retries by
recursion."""

import threading
from concurrent.futures import Future

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.latest = {}
        self.table_lock, self.ledger_lock = threading.Lock(), threading.Lock()

    def Deposit(self, request, context):
        if not request.amount > 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, f"cannot deposit {request.amount}")
        with self.table_lock:
            number, outcome = self.latest.get(request.client, (-1, None))
            first = request.number > number
            if first:
                number, outcome = self.latest[request.client] = request.number, Future()
        if request.number < number:
            context.abort(grpc.StatusCode.ABORTED, "a later deposit has come")
        if first:
            try:
                with self.ledger_lock:
                    outcome.set_result(self.ledger.add(request.account, request.amount))
            except Exception as error:
                outcome.set_exception(error)
        return pb.DepositReply(balance=outcome.result())


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        return self.ask(request, attempts, timeout_s)

    def ask(self, request, attempts, timeout_s):
        if attempts <= 0:
            return "unknown", None
        try:
            return "done", self.stub.Deposit(request, timeout=timeout_s, wait_for_ready=True).balance
        except grpc.RpcError as error:
            if error.code() is grpc.StatusCode.INVALID_ARGUMENT:
                return "refused", None
        return self.ask(request, attempts - 1, timeout_s)
