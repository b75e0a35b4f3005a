"""A declined charge is remembered only in memory.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/right/task_per_order.py",
    (
        """\
            else:
                self.orders[order_id] = ["declined"]
            ctx.save(balances=self.balances, orders=self.orders)
""",
        """\
                ctx.save(balances=self.balances, orders=self.orders)
            else:
                self.orders[order_id] = ["declined"]
""",
    ),
)
