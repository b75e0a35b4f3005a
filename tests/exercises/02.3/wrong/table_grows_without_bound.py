"""Remembers every reply it ever gave."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    ("self.last = {}", "self.replies = {}"),
    (
        """\
            number, reply = self.last.get(request.client, (0, None))
            if request.number < number:
                context.abort(StatusCode.FAILED_PRECONDITION, "an old copy")
            if request.number > number:
                reply = greeter_pb2.DepositReply(balance=self.ledger.add(request.account, request.amount))
                self.last[request.client] = (request.number, reply)
            return reply
""",
        """\
            key = (request.client, request.number)
            if key not in self.replies:
                balance = self.ledger.add(request.account, request.amount)
                self.replies[key] = greeter_pb2.DepositReply(balance=balance)
            return self.replies[key]
""",
    ),
    (
        "if error.code() not in (StatusCode.UNAVAILABLE, StatusCode.DEADLINE_EXCEEDED):",
        "if error.code() == StatusCode.INVALID_ARGUMENT:",
    ),
)
