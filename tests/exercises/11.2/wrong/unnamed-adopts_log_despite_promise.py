"""Compares NewLeader with the current epoch instead of the accepted one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/production/unnamed-ignores_repeated_new_epoch.py",
    ("if message.epoch == self.accepted_epoch:", "if message.epoch >= self.current_epoch:"),
)
