import threading
import uuid

import greeter_pb2_grpc
import grpc
from greeter_pb2 import DepositReply, DepositRequest


class Bank(greeter_pb2_grpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.latest = {}  # Maps each client to the number and response of its latest deposit.
        self.lock = threading.Lock()

    def Deposit(self, request, context):
        """Apply a new deposit, or return the stored response for a duplicate."""
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "amount must be positive")
        # Without the lock, two concurrent duplicates could both be treated as new.
        with self.lock:
            latest_number, response = self.latest.get(request.client, (0, None))
            if request.number < latest_number:
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "stale request number")
            if request.number > latest_number:
                balance = self.ledger.add(request.account, request.amount)
                response = DepositReply(balance=balance)
                self.latest[request.client] = (request.number, response)
            return response


class Teller:
    def __init__(self, stub, client):
        self.stub = stub
        self.client = uuid.uuid4().hex
        self.number = 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        """Return ("done", balance), ("refused", None) or ("unknown", None)."""
        self.number += 1
        request = DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        for _ in range(attempts):
            try:
                response = self.stub.Deposit(request, timeout=timeout_s)
            except grpc.RpcError as error:
                # Only INVALID_ARGUMENT proves that the deposit was not applied.
                if error.code() == grpc.StatusCode.INVALID_ARGUMENT:
                    return "refused", None
            else:
                return "done", response.balance
        return "unknown", None
