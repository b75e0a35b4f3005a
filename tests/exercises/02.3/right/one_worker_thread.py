"""No lock: a single worker thread makes all deposits, one after the other."""

from concurrent import futures

import greeter_pb2 as pb
import greeter_pb2_grpc as rpc
import grpc


class Bank(rpc.BankServicer):
    def __init__(self, ledger):
        self.ledger, self.last = ledger, {}
        self.clerk = futures.ThreadPoolExecutor(max_workers=1)

    def _work(self, request):
        """Only the clerk's thread comes here."""
        last = self.last.get(request.client)
        if last is not None and last["number"] == request.number:
            return last["reply"]
        if last is not None and last["number"] > request.number:
            return None
        reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
        self.last[request.client] = {"number": request.number, "reply": reply}
        return reply

    def Deposit(self, request, context):
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount has to be above zero")
        reply = self.clerk.submit(self._work, request).result()
        if reply is None:
            context.abort(grpc.StatusCode.FAILED_PRECONDITION, "forgotten")
        return reply


class Teller:
    """Matches on the code; asks at once again after a deadline."""

    def __init__(self, stub, client):
        self.stub, self.client, self.number = stub, client, 0

    def _ask(self, request, timeout_s):
        try:
            reply, _ = self.stub.Deposit.with_call(request, timeout=timeout_s, wait_for_ready=True)
            return grpc.StatusCode.OK, reply.balance
        except grpc.RpcError as error:
            return error.code(), None

    def deposit(self, account, amount, attempts=5, timeout_s=0.5):
        self.number += 1
        request = pb.DepositRequest(client=self.client, number=self.number, account=account, amount=amount)
        while attempts > 0:
            attempts -= 1
            match self._ask(request, timeout_s):
                case grpc.StatusCode.OK, balance:
                    return "done", balance
                case grpc.StatusCode.INVALID_ARGUMENT, _:
                    return "refused", None
        return "unknown", None
