"""Commits stay on the node that was asked: they die with n1."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    (
        """\
        if ctx.me == "n1":
            await ask(ctx, CommitOffsets(dict(message.offsets)))
""",
        "",
    ),
)
