"""An abort frees its item only in memory."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
            self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}
        ctx.save(states=self.states, locks=self.locks)
""",
        """\
            self.locks = {item: holder for item, holder in self.locks.items() if holder != txid}
        ctx.save(states=self.states)
""",
    ),
)
