"""Whoever gets an answer waits for the leader's word, however long that takes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/1.py",
    (
        """\
        ctx.cancel_timer("lead")
        ctx.set_timer("silence", 0.5)
""",
        """\
        ctx.cancel_timer("lead")
        ctx.cancel_timer("silence")
""",
    ),
)
