"""Break requirement 6: a second configuration makes a joining server serve without the state."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        """\
        self.chain = message
""",
        """\
        self.ready |= self.chain.number > 0
        self.chain = message
""",
    ),
)
