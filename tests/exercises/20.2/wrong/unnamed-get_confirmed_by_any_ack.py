"""Break requirement 3: a late acknowledgement confirms a get at a deposed primary."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/periodic_checkpoints.py",
    (
        """\
        self.queue.append((self.index + 1, message.client, result))
""",
        """\
        needed = self.index + 1 if message.op == "append" else 0
        self.queue.append((needed, message.client, result))
""",
    ),
)
