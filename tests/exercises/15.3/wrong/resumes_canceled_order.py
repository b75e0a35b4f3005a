"""The decision to cancel is not saved, so a restart goes forward again.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/periodic_sweep.py",
    (
        """\
            self.ticks[message.order_id] = 0
            ctx.save(sagas=self.sagas)
""",
        """\
            self.ticks[message.order_id] = 0
            if not saga["undo"] or not self.todo(saga):
                ctx.save(sagas=self.sagas)
""",
    ),
    (
        """\
            if self.todo(saga) in (["reserve"], ["charge"]) and self.ticks[order_id] > 20:
                saga["undo"] = True
                ctx.save(sagas=self.sagas)
""",
        """\
            if self.todo(saga) in (["reserve"], ["charge"]) and self.ticks[order_id] > 7:
                saga["undo"] = True
""",
    ),
)
