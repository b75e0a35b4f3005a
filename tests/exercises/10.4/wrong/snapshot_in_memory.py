"""Does not save the leader's snapshot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/base/1.py",
    (
        """\
            self.keep(
                message.last_included_index,
                message.last_included_term,
                self.log[message.last_included_index :] if known else [],
                ctx,
            )
""",
        """\
            rest = self.log[message.last_included_index :] if known else []
            self.log = Log(rest, message.last_included_index, message.last_included_term)
""",
    ),
)
