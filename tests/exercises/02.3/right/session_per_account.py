"""Keeps the latest number for each client and account, so an overtaken deposit can be applied, but only once."""

import collections
import dataclasses
import threading

import greeter_pb2_grpc
import grpc
from greeter_pb2 import DepositReply, DepositRequest


@dataclasses.dataclass
class Session:
    lock: threading.Lock = dataclasses.field(default_factory=threading.Lock)
    number: int = 0
    reply: object = None


class Bank(greeter_pb2_grpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.sessions = collections.defaultdict(Session)
        self.guard = threading.Lock()
        self.ledger_lock = threading.Lock()

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.set_code(grpc.StatusCode.INVALID_ARGUMENT)
            context.set_details("amount must be positive")
            return DepositReply()
        with self.guard:
            session = self.sessions[request.client, request.account]
        with session.lock:
            if request.number < session.number:
                context.set_code(grpc.StatusCode.FAILED_PRECONDITION)
                return DepositReply()
            if request.number > session.number:
                with self.ledger_lock:
                    balance = self.ledger.add(request.account, request.amount)
                session.number, session.reply = request.number, DepositReply(balance=balance)
            return session.reply


class Teller:
    RETRY = {grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.DEADLINE_EXCEEDED}

    def __init__(self, stub, client):
        self.stub = stub
        self.client = client
        self.number = 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            try:
                reply, call = self.stub.Deposit.with_call(request, timeout=timeout_s, wait_for_ready=True)
            except grpc.RpcError as error:
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
                if error.code() not in self.RETRY:
                    break
            else:
                return "done", reply.balance
        return "unknown", None
