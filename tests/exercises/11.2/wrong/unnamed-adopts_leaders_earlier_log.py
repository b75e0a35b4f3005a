"""A follower adopts the log of its leader's earlier recovery, which is still retrying."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/wrong/unnamed-old_recovery_resets_leadership.py",
    ("if message.epoch == self.promised and sender == self.promised_to:", "if sender == self.promised_to:"),
    ("Adopt(epoch, log), ctx)\n", "Adopt(epoch, log), ctx)\n        if self.promised != epoch:\n            return\n"),
)
