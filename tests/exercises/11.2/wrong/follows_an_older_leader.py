"""Breaks “The old leader may be alive, and not know”: a node takes over the log of whoever sends one, also of a
leader that is older than what it has promised."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
        if message.epoch >= self.promised:
            self.promised = self.epoch = message.epoch
""",
        """\
        if message.epoch > 0:
            self.epoch = message.epoch
            self.promised = max(self.promised, message.epoch)
""",
    ),
)
