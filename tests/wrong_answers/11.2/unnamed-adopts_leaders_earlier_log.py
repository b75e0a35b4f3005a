"""A follower adopts the log of its leader's earlier recovery, which is still retrying."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/11.2/guesses_an_epoch.py",
    ("if message.epoch == self.promised and sender == self.promised_to:", "if sender == self.promised_to:"),
)
