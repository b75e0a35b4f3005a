"""The balance and the order's record are saved separately."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        """\
            ctx.save(balances=self.balances, charges=self.charges)
""",
        """\
            ctx.save(balances=self.balances)
            ctx.save(charges=self.charges)
""",
    ),
)
