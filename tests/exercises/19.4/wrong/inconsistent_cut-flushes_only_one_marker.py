"""Break requirement 5 or 6: two snapshots start before a payment, which overtakes the second marker."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/right/markers_sent_lazily.py",
    (
        """\
        self.flush(message.to, ctx)
""",
        """\
        if self.owed[message.to]:
            ctx.send(message.to, Marker(self.owed[message.to].pop(0)))
""",
    ),
)
