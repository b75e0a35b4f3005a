"""A participant does not resume its inquiries after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
        for txid in self.states:
            self.on_timer(txid, ctx)
""",
        "",
    ),
)
