"""Remembers the number of a refused deposit, and an empty reply."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/2.py",
    (
        """\
        if request.amount <= 0:
            context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount must be positive")
        with self.lock:
            replies = self.clients.setdefault(request.client, {})
""",
        """\
        with self.lock:
            replies = self.clients.setdefault(request.client, {})
            if request.amount <= 0 and request.number not in replies:
                replies[request.number] = pb.DepositReply(balance=0)
                context.abort(grpc.StatusCode.INVALID_ARGUMENT, "the amount must be positive")
""",
    ),
)
