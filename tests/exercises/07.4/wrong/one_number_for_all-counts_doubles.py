"""Resends increments until acknowledged but counts each that comes: a double is counted twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/acknowledged_steps.py",
    ("        self.seen = set()\n", ""),
    (
        """\
        if (sender, message.number) not in self.seen:
            self.seen.add((sender, message.number))
            self.total += message.delta
""",
        """\
        self.total += message.delta
""",
    ),
)
