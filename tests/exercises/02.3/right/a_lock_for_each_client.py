"""Each client has a small record with a lock of its own. The teller retries only UNAVAILABLE and DEADLINE_EXCEEDED,
with growing pauses."""

import dataclasses
import threading
import time

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


@dataclasses.dataclass
class Session:
    number: int = 0
    balance: int = 0
    lock: object = dataclasses.field(default_factory=threading.Lock)


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.sessions, self.sessions_lock = {}, threading.Lock()

    def Deposit(self, request, context):
        if request.amount < 1:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "nothing to deposit")
        with self.sessions_lock:
            session = self.sessions.setdefault(request.client, Session())
        with session.lock:
            if request.number > session.number:
                session.balance = self.ledger.add(request.account, request.amount)
                session.number = request.number
            elif request.number < session.number:
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "this deposit is out of date")
            return pb.DepositReply(balance=session.balance)


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for attempt in range(attempts):
            if attempt:
                time.sleep(min(0.05 * 2**attempt, 0.4))
            try:
                reply = self.stub.Deposit(request, timeout=timeout_s)
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return ("refused", None)
                if error.code() not in (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED):
                    break
            else:
                return ("done", reply.balance)
        return ("unknown", None)
