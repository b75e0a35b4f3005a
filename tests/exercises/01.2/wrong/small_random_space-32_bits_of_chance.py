"""Cuts the UUID down to eight hex digits. Breaks "chance will do if it has 100 bits or more"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.2/right/uuid4.py",
    (
        "ctx.reply(message, GenerateOk(str(uuid.uuid4())))",
        "ctx.reply(message, GenerateOk(uuid.uuid4().hex[:8]))",
    ),
)
