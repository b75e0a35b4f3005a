"""A repeated charge is applied again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.3/base/1.py",
    (
        "if message.order_id not in self.charges:",
        'if self.charges.get(message.order_id, {"state": "charged"})["state"] == "charged":',
    ),
)
