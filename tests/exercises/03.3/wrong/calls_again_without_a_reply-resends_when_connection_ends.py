"""Sends the call again if the connection ends before the reply, though the server may have done it. Breaks 'No call
is made twice'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    (
        """\
        try:
""",
        """\
        try:
            return self.attempt(method, *arguments)
        except TTransport.TTransportException as error:
            if error.type == error.TIMED_OUT:
                raise
            return self.attempt(method, *arguments)

    def attempt(self, method, *arguments):
        try:
""",
    ),
)
