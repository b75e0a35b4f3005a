"""The origin only sends.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/base/1.py",
    ('        ctx.send("app", Deliver(message.text))\n', ""),
)
