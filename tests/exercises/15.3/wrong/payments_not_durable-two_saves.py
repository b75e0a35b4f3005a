"""A refund saves the balance and the record separately.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/task_per_order.py",
    (
        """\
        ctx.save(orders=self.orders, balances=self.balances)
""",
        """\
        ctx.save(balances=self.balances)
        ctx.save(orders=self.orders)
""",
    ),
)
