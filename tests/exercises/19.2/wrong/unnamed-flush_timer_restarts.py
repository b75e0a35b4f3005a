"""Break requirement 1: posts that are published 20 ms apart keep postponing the batch."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/history_in_batches.py",
    (
        """\
            ctx.set_timer("flush", 0.03)
""",
        """\
        ctx.set_timer("flush", 0.03)
""",
    ),
)
