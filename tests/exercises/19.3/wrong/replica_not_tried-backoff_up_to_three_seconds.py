"""Break requirement 6: a replica catches up at the start of a pause of three seconds.

This answer is model-written, without knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/base/3.py",
    (
        """\
        token = message.token or {}
""",
        """\
        token = message.token or {}
        delay = 0.01
""",
    ),
    (
        """\
            await ctx.sleep(0.1)
""",
        """\
            await ctx.sleep(delay)
            delay = min(3, delay * 1.5)
""",
    ),
)
