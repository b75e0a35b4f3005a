"""Credits a refund to the newest customer."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        'self.balances[charge["customer"]] += charge["amount"]',
        'self.balances[list(self.balances)[-1]] += charge["amount"]',
    ),
    (
        """\
    AFTER_SUCCESS = {
        "reserve": "charge",
        "charge": "ship",
        "ship": "completed",
        "refund": "release",
        "release": "canceled",
    }
    AFTER_FAILURE = {"reserve": "release", "charge": "refund", "ship": "refund"}
""",
        "",
    ),
    (
        """\
    async def run_saga(self, order_id, ctx):
""",
        """\
    async def run_saga(self, order_id, ctx):
        after_success = {
            "reserve": "charge",
            "charge": "ship",
            "ship": "completed",
            "refund": "release",
            "release": "canceled",
        }
        after_failure = {"reserve": "release", "charge": "refund", "ship": "refund"}
""",
    ),
    (
        "transitions = self.AFTER_SUCCESS if ok else self.AFTER_FAILURE",
        "transitions = after_success if ok else after_failure",
    ),
)
