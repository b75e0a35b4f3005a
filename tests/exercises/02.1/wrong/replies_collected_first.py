"""Looks up all languages before it sends the first greeting."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.1/base/1.py",
    (
        """\
        for line in self.lines(request, context):
            yield greeter_pb2.HelloResponse(message=line)
""",
        """\
        replies = [greeter_pb2.HelloResponse(message=line) for line in self.lines(request, context)]
        yield from replies
""",
    ),
)
