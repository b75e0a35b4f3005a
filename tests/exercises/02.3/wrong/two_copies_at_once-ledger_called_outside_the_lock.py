"""The lock guards the dictionary but is let go during ledger.add, so simultaneous copies both take effect. Breaks
'also when they come together'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    (
        """\
            if request.number < number:
                context.abort(grpc.StatusCode.ALREADY_EXISTS, "a copy of an older deposit")
            if request.number > number:
                reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
                self.last[request.client] = (request.number, reply)
            return reply
""",
        """\
        if request.number < number:
            context.abort(grpc.StatusCode.ALREADY_EXISTS, "a copy of an older deposit")
        if request.number > number:
            reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
            with self.lock:
                self.last[request.client] = (request.number, reply)
        return reply
""",
    ),
)
