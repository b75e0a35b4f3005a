"""Keeps who told it of a value beside the value, and shows both."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/asks_whether_they_are_there.py",
    (
        "ctx.reply(message, ReadOk(self.values))",
        "ctx.reply(message, ReadOk([[value, ctx.me] for value in self.values]))",
    ),
)
