"""Break requirement 4: a read of the empty string returns None.

This answer is model-written, without knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.5/base/2.py",
    (
        "ctx.reply(message, ValueAt(max(found)[2] if found else None))",
        "ctx.reply(message, ValueAt((max(found)[2] or None) if found else None))",
    ),
)
