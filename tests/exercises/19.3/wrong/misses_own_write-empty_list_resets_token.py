"""Break requirements 2 to 5: a session reads an empty topic, and then moves to a lagging replica."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/2.py",
    (
        "ctx.reply(message, CommentList(fetched.comments, encode(fetched.version)))",
        "ctx.reply(message, CommentList(fetched.comments, encode(fetched.version) if fetched.comments else None))",
    ),
)
