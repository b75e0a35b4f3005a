"""A participant does not resume its inquiries after a restart."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/15.1/1.py",
    (
        """\
        for txid in self.states:
            self.on_timer(txid, ctx)
""",
        "",
    ),
)
