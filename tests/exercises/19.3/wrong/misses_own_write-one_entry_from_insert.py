"""Break requirement 2: a retried insert finds its comment already replicated, and the token omits its origin.

This answer is model-written, without knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/3.py",
    (
        "ctx.reply(message, CommentAdded(inserted.version))",
        "ctx.reply(message, CommentAdded({**fetched.version, replica: inserted.version[replica]}))",
    ),
)
