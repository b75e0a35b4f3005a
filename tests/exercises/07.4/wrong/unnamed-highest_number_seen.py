"""Takes each increment below the highest seen number for a double: one that was overtaken is never counted."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/acknowledged_steps.py",
    ("self.seen = set()", "self.seen = {}"),
    (
        """\
        if (sender, message.number) not in self.seen:
            self.seen.add((sender, message.number))
""",
        """\
        if message.number > self.seen.get(sender, 0):
            self.seen[sender] = message.number
""",
    ),
)
