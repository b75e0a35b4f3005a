"""A router that finds a configuration without groups never refreshes it.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/ordered_locks.py",
    (
        '            if config["number"] > self.config["number"]:\n',
        '            self.is_empty = getattr(self, "is_empty", False) or not config["groups"]\n'
        '            if config["number"] > self.config["number"] and not self.is_empty:\n',
    ),
)
