"""The end of one append lets the origin grant leases, although another append to the key still waits."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.4/base/1.py",
    ("        self.writers[message.key] -= 1\n", "        self.writers[message.key] = 0\n"),
)
