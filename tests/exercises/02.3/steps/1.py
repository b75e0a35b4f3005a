import threading

import grpc
import greeter_pb2_grpc
from greeter_pb2 import DepositReply, DepositRequest

class Bank(greeter_pb2_grpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        # Stages 2 and 3: Add the state that your bank needs.

    def Deposit(self, request, context):
        """Apply each deposit once, and respond with the balance after that deposit."""
        # Stage 6: An invalid amount never reaches the ledger.
        # Stages 2 and 3: A duplicate never reaches the ledger, whenever it arrives.
        balance = self.ledger.add(request.account, request.amount)
        return DepositReply(balance=balance)

class Teller:
    def __init__(self, stub, client):
        self.stub = stub  # This is a BankStub.
        self.client = client  # This is the client's ID.
        self.number = 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        """Return ("done", balance), ("refused", None) or ("unknown", None)."""
        # Stage 5: An attempt can fail before or after the bank has applied the deposit.
        raise NotImplementedError("Stage 4: Send a DepositRequest and return the outcome.")
