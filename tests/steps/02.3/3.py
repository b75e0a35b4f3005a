import threading

import grpc
import greeter_pb2_grpc
from greeter_pb2 import DepositReply, DepositRequest

class Bank(greeter_pb2_grpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.latest = {}  # Maps each client to the number and response of its latest deposit.
        self.lock = threading.Lock()

    def Deposit(self, request, context):
        """Apply a new deposit, or return the stored response for a duplicate."""
        # Stage 6: Reject an invalid amount.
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
        self.stub = stub  # This is a BankStub.
        self.client = client  # This is the client's ID.
        self.number = 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        """Return ("done", balance), ("refused", None) or ("unknown", None)."""
        # Stage 5: Catch grpc.RpcError, and retry the request.
        raise NotImplementedError("Stage 4: Send a DepositRequest and return the outcome.")
