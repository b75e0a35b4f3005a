"""The client is told of a cancellation before the compensations are done.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/task_per_order.py",
    (
        'if phase in ("completed", "canceled") and order_id in self.waiting:',
        'if phase in ("completed", "canceled", "refund", "release") and order_id in self.waiting:',
    ),
    (
        """\
        ctx.save(log=self.log)
""",
        """\
        ctx.save(log=self.log)
        self.answer(order_id, ctx)
""",
    ),
)
