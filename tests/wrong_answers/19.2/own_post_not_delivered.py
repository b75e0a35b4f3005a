"""The origin only sends.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/19.2/1.py",
    ('        ctx.send("app", Deliver(message.text))\n', ""),
)
