"""Treats both calls to the depot alike."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.4/base/1.py",
    (
        """\
            receipt = self.price(order, ends)
            self.depot.Take(order, timeout=ends - time.monotonic())
""",
        """\
            receipt = self.patiently(self.depot.Price, order, ends)
            self.patiently(self.depot.Take, order, ends)
""",
    ),
    ("def price(self, order, ends):", "def patiently(self, call, order, ends):"),
    (
        "return self.depot.Price(order, timeout=ends - time.monotonic())",
        "return call(order, timeout=ends - time.monotonic())",
    ),
)
