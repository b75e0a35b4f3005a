"""The token lists the version of every write.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/right/read_and_write_vectors.py",
    (
        """\
        read, written = message.token or [{}, {}]
        needed = [read, written]
""",
        """\
        read, written = message.token or [{}, []]
        needed = [read, *written]
""",
    ),
    (
        "return ctx.reply(message, CommentAdded([read, got.version]))",
        "return ctx.reply(message, CommentAdded([read, [*written, got.version]]))",
    ),
)
