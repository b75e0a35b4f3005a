"""Keeps ten replies, and makes a deposit again whose reply is gone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/2.py",
    (
        """\
            if replies and request.number < max(replies):
                context.abort(grpc.StatusCode.FAILED_PRECONDITION, "too old to know")
            balance = self.ledger.add(request.account, request.amount)
            replies[request.number] = pb.DepositReply(balance=balance)
            if len(replies) > 10:
                del replies[min(replies)]
            return replies[request.number]
""",
        """\
            balance = self.ledger.add(request.account, request.amount)
            reply = replies[request.number] = pb.DepositReply(balance=balance)
            if len(replies) > 10:
                del replies[next(iter(replies))]  # the oldest
            return reply
""",
    ),
)
