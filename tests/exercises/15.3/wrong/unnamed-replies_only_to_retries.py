"""The first SubmitOrder request is never answered."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        """\
            ctx.save(sagas=self.sagas)
        self.reply_if_finished(order_id, ctx)
""",
        """\
            ctx.save(sagas=self.sagas)
""",
    ),
)
