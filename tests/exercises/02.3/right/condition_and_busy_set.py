"""A condition variable lets one call of a client in at a time, and the ledger has a lock of its own. The teller
calls through futures and reads their codes."""

import contextlib
import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger, self.ledger_lock = ledger, threading.Lock()
        self.changed, self.busy, self.last = threading.Condition(), set(), {}

    @contextlib.contextmanager
    def turn(self, client):
        with self.changed:
            self.changed.wait_for(lambda: client not in self.busy)
            self.busy.add(client)
        try:
            yield
        finally:
            with self.changed:
                self.busy.remove(client)
                self.changed.notify_all()

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "deposit at least 1")
        with self.turn(request.client):
            if request.client in self.last:
                number, balance = self.last[request.client]
                if number == request.number:
                    return pb.DepositReply(balance=balance)
                if number > request.number:
                    context.abort(grpc.StatusCode.ALREADY_EXISTS, "stale copy")
            with self.ledger_lock:
                balance = self.ledger.add(request.account, request.amount)
            self.last[request.client] = request.number, balance
            return pb.DepositReply(balance=balance)


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            call = self.stub.Deposit.future(request, timeout=timeout_s, wait_for_ready=True)
            code = call.code()  # waits for the end of the call
            if code == grpc.StatusCode.OK:
                return "done", call.result().balance
            if code == grpc.StatusCode.INVALID_ARGUMENT:
                return "refused", None
        return "unknown", None
