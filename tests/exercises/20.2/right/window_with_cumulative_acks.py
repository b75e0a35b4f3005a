"""Keep several numbered commands in flight, with cumulative acknowledgements."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/base/1.py",
    (
        "for index, command in enumerate(self.queue[:1], self.index + 1):",
        "for index, command in enumerate(self.queue, self.index + 1):",
    ),
    (
        """\
        if message.index == self.index + 1:
            self.index += 1""",
        """\
        while message.index > self.index:
            self.index += 1""",
    ),
    ("            self.replicate(ctx)  # Continue with the next command.\n", ""),
)
