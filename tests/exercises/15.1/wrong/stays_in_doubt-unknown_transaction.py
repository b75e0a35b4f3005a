"""The coordinator ignores inquiries about transactions that it has forgotten."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ("if message.txid in self.requests:", "if message.txid not in self.decisions:"),
)
