"""What was learned from a mistake is forgotten after a second without one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/wrong/learns_nothing.py",
    (
        """\
        if sender in self.suspects:
            self.suspects.remove(sender)
""",
        """\
        self.patience[sender] = max(0.5, self.patience[sender] - 0.25)
        if sender in self.suspects:
            self.suspects.remove(sender)
            self.patience[sender] = 3.0
""",
    ),
)
