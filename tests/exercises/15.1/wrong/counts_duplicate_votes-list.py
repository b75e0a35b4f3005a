"""The coordinator counts a duplicated vote twice.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/participants_inquire.py",
    ("self.open[txid] = [message, set()]", "self.open[txid] = [message, []]"),
    ("votes.add(sender)", "votes.append(sender)"),
)
