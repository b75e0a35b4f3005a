"""The coordinator commits when a majority has voted yes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        "if self.yes_votes[txid] == set(self.requests[txid].items):",
        "if 2 * len(self.yes_votes[txid]) > len(self.requests[txid].items):",
    ),
)
