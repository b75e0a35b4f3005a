"""Recognises a copy and has nothing to say to it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/base/1.py",
    (
        "number, reply = self.last.get(request.client, (0, None))",
        "number, reply = self.last.get(request.client, 0), greeter_pb2.DepositReply()",
    ),
    (
        "self.last[request.client] = (request.number, reply)",
        "self.last[request.client] = request.number",
    ),
)
