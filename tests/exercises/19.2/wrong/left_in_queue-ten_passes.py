"""Break requirement 5: one arrival releases more than ten posts of an origin."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.2/right/queue_keyed_by_number.py",
    (
        """\
        while self.deliver_ready(ctx):
            pass
""",
        """\
        for _ in range(10):
            self.deliver_ready(ctx)
""",
    ),
)
