"""The customer gets the reply of Take. Breaks 'call Price(order), whose Receipt you return'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/right/one_deadline_on_own_clock.py",
    (
        """\
            receipt = price()
            self.depot.Take(order, timeout=left())
            return receipt
""",
        """\
            price()
            return self.depot.Take(order, timeout=left())
""",
    ),
)
