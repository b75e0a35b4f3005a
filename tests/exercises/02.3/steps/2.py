import threading

import grpc
import greeter_pb2_grpc
from greeter_pb2 import DepositReply, DepositRequest

class Bank(greeter_pb2_grpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.latest = {}  # Maps each client to the number and response of its latest deposit.
        # Stages 2 and 3: Add the state that your bank needs.

    def Deposit(self, request, context):
        """Apply each deposit once, and respond with the balance after that deposit."""
        # Stage 6: An invalid amount never reaches the ledger.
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
        self.stub = stub  # This is a BankStub.
        self.client = client  # This is the client's ID.
        self.number = 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        """Return ("done", balance), ("refused", None) or ("unknown", None)."""
        # Stage 5: An attempt can fail before or after the bank has applied the deposit.
        raise NotImplementedError("Stage 4: Send a DepositRequest and return the outcome.")
