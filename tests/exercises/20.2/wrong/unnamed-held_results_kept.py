"""Results that wait for a checkpoint are not discarded in a new view."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.2/right/periodic_checkpoints.py",
    ("        self.index = -1\n        self.queue = []", "        self.index = -1"),
    ("        self.sessions = {}\n", "        self.sessions = {}\n        self.queue = []\n"),
)
