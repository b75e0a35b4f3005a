"""A read leaves the token unchanged.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/1.py",
    (
        "ctx.reply(message, CommentList(fetched.comments, fetched.version))",
        "ctx.reply(message, CommentList(fetched.comments, message.token))",
    ),
)
