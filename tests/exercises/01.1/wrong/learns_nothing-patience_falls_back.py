"""Goes back to the short patience with the next ordinary heartbeat. Breaks "may be wrong about each peer five
times"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        """\
            ctx.note("restore", peer=sender)
""",
        """\
            ctx.note("restore", peer=sender)
        else:
            self.patience[sender] = 0.6
""",
    ),
)
