"""The coordinator resends a decision only five times.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/logs_start_and_resends.py",
    (
        """\
        self.rounds = {}
""",
        """\
        self.rounds = {}
        self.resent = {}
""",
    ),
    (
        """\
        elif self.unacked[name]:
""",
        """\
        elif self.unacked[name] and self.resent.get(name, 0) < 5:
            self.resent[name] = self.resent.get(name, 0) + 1
""",
    ),
)
