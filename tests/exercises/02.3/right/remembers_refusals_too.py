"""The bank remembers the outcome of each client's last deposit, a refusal as well, and gives it out with set_code.
The teller keeps a verdict that starts as unknown."""

import threading

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger = ledger
        self.mutex, self.memory = threading.RLock(), {}

    def outcome(self, request):
        with self.mutex:
            entry = self.memory.get(request.client)
            if entry is None or entry["number"] < request.number:
                if request.amount > 0:
                    code, balance = grpc.StatusCode.OK, self.ledger.add(request.account, request.amount)
                else:
                    code, balance = grpc.StatusCode.INVALID_ARGUMENT, 0
                entry = self.memory[request.client] = {"number": request.number, "code": code, "balance": balance}
            if request.amount <= 0:
                return grpc.StatusCode.INVALID_ARGUMENT, 0
            if entry["number"] > request.number:
                return grpc.StatusCode.FAILED_PRECONDITION, 0
            return entry["code"], entry["balance"]

    def Deposit(self, request, context):
        code, balance = self.outcome(request)
        if code != grpc.StatusCode.OK:
            context.set_code(code)
            context.set_details(f"deposit {request.number} is not accepted")
        return pb.DepositReply(balance=balance)


class Teller:
    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        verdict, tried = ("unknown", None), 0
        while verdict[0] == "unknown" and tried < attempts:
            tried += 1
            try:
                verdict = ("done", self.stub.Deposit(request, wait_for_ready=True, timeout=timeout_s).balance)
            except grpc.RpcError as failure:
                if failure.code().name == "INVALID_ARGUMENT":
                    verdict = ("refused", None)
        return verdict
