"""Tries three times."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/2.py",
    (
        """\
    def call(self, method, *arguments):
""",
        """\
    def call(self, method, *arguments):
        for _ in range(2):
            try:
                return self.call_once(method, *arguments)
            except TTransport.TTransportException:
                pass
        return self.call_once(method, *arguments)

    def call_once(self, method, *arguments):
""",
    ),
)
