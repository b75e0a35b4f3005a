"""Every reply is kept under client and number, so copies of older deposits are answered. Breaks 'Copies of older
ones end with an error: remember no more than the last'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    ("self.last = {}", "self.replies = {}"),
    (
        """\
        with self.lock:
            number, reply = self.last.get(request.client, (0, None))
            if request.number < number:
                context.abort(grpc.StatusCode.ALREADY_EXISTS, "a copy of an older deposit")
            if request.number > number:
                reply = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
                self.last[request.client] = (request.number, reply)
            return reply
""",
        """\
        key = (request.client, request.number)
        with self.lock:
            if key not in self.replies:
                self.replies[key] = pb.DepositReply(balance=self.ledger.add(request.account, request.amount))
            return self.replies[key]
""",
    ),
)
