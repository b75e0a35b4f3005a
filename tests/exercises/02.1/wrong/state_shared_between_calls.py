"""Keeps the lines of a call on the servicer, of which there is one for all calls."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    (
        "        self.phrase = phrase",
        """\
        self.phrase = phrase
        self.collected = []""",
    ),
    (
        """\
        lines = [line for request in requests for line in self.lines(request, context)]
        return greeter_pb2.HelloResponse(message=" ".join(lines))""",
        """\
        self.collected.clear()
        for request in requests:
            self.collected.extend(self.lines(request, context))
        return greeter_pb2.HelloResponse(message=" ".join(self.collected))""",
    ),
)
