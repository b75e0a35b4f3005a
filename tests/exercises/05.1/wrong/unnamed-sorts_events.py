"""Sorts the pairs to bring each account's together, which also sorts its texts: their order is lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.1/right/delivery_reports.py",
    ("for account, text in events:", "for account, text in sorted(events):"),
)
