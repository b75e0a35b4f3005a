"""A refund for an unknown order leaves no tombstone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        """\
        # This record is also the tombstone that declines a late charge.
        self.charges[message.order_id] = {"state": "refunded"}
""",
        """\
        if charge:
            charge["state"] = "refunded"
""",
    ),
)
