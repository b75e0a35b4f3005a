"""Unfinished sagas are not resumed after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        """\
        for order_id in self.sagas:
            ctx.spawn(self.run_saga(order_id, ctx))
""",
        "",
    ),
)
