"""Recognises a copy by what is in it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    ("self.last = {}", "self.done = {}"),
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
            payload = (request.client, request.account, request.amount)
            if payload not in self.done:
                balance = self.ledger.add(request.account, request.amount)
                self.done[payload] = greeter_pb2.DepositReply(balance=balance)
            return self.done[payload]
""",
    ),
)
