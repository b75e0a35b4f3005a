import threading

import grpc
import greeter_pb2_grpc
from greeter_pb2 import DepositReply, DepositRequest

class Bank(greeter_pb2_grpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.latest = {}  # Maps each client to the number and response of its latest deposit.
        # Stage 3: Create a lock.

    def Deposit(self, request, context):
        """Apply a new deposit, or return the stored response for a duplicate."""
        # Stage 6: Reject an invalid amount.
        # Stage 2: Compare the request's number with its client's latest.
        balance = self.ledger.add(request.account, request.amount)
        return DepositReply(balance=balance)

class Teller:
    def __init__(self, stub, client):
        self.stub = stub  # This is a BankStub.
        self.client = client  # This is the client's ID.
        self.number = 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        """Return ("done", balance), ("refused", None) or ("unknown", None)."""
        # Stage 5: Catch grpc.RpcError, and retry the request.
        raise NotImplementedError("Stage 4: Send a DepositRequest and return the outcome.")
