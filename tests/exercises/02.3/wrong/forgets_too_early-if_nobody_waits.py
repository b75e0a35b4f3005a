"""Keeps no reply for a caller who has gone: it asks again, and the deposit is made again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    (
        "self.last = {}",
        "self.last = {}  # client: the number of its last deposit, and the reply",
    ),
    (
        """\
                context.abort(grpc.StatusCode.ALREADY_EXISTS, "a copy of an older deposit")
            if request.number > number:
                reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
                self.last[request.client] = (request.number, reply)
""",
        """\
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "an old deposit")
            if request.number > number:
                reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
                if context.is_active():
                    self.last[request.client] = request.number, reply
""",
    ),
    (
        'return "done", self.stub.Deposit(request, timeout=timeout_s, wait_for_ready=True).balance',
        'return "done", self.stub.Deposit(request, timeout=timeout_s).balance',
    ),
)
