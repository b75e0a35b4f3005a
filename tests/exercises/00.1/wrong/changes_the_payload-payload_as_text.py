"""Turns the payload into a string. Breaks "holds the same three fields"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/00.1/right/one_line.py",
    (
        "ctx.reply(message, EchoOk(message.number, message.payload, message.trace_id))",
        "ctx.reply(message, EchoOk(message.number, str(message.payload), message.trace_id))",
    ),
)
