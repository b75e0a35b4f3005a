"""Drops numbers that it has seen, though both askers count from 1. Breaks "reply to each Echo"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.1/right/remembers_sender_and_number.py",
    (
        """\
        if (sender, message.number) in self.seen:
            return
        self.seen.add((sender, message.number))
""",
        """\
        if message.number in self.seen:
            return
        self.seen.add(message.number)
""",
    ),
)
