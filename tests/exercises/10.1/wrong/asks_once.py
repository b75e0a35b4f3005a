"""Asks for votes once, and waits for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    (
        """\
    def start_election(self, ctx):
""",
        """\
    def start_election(self, ctx):
        if self.role == "candidate":
            return
""",
    ),
)
