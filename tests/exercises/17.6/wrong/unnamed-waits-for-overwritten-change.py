"""A leader refuses changes until its previous one is applied, even if that entry was overwritten."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/17/right/ready_loop.py",
    ("        self.waiters = {}\n", "        self.waiters = {}\n        self.is_changing = False\n"),
    (
        '            if "members" in entry:\n',
        '            if "members" in entry:\n                self.is_changing = False\n',
    ),
    (
        'elif self.term_of(self.commit) != self.d["term"] or any(',
        'elif self.is_changing or self.term_of(self.commit) != self.d["term"] or any(',
    ),
    ("            voters = [name for", "            self.is_changing = True\n            voters = [name for"),
)
