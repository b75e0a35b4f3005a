"""After one new tail has acknowledged the state, no later one receives it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    ("        self.ready = False\n", "        self.ready = False\n        self.has_transferred = False\n"),
    (
        "        self.sent = {i:",
        "        self.has_transferred |= sender == self.chain.joining\n        self.sent = {i:",
    ),
    ("if self.after == self.chain.joining:", "if self.after == self.chain.joining and not self.has_transferred:"),
)
