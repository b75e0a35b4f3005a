"""Break requirement 7: a late state is installed again after each change of the chain."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        """\
        self.chain = message
""",
        """\
        self.chain = message
        self.installed = False
""",
    ),
    (
        """\
        if sender == self.before and not self.ready:
""",
        """\
        if sender == self.before and not self.installed:
            self.installed = True
""",
    ),
)
