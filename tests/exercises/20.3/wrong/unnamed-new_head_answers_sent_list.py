"""Break requirement 3: any change of the chain makes a server answer its uncommitted updates."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/periodic_tail_acks.py",
    (
        """\
        self.after = row[row.index(ctx.me) + 1]
""",
        """\
        self.after = row[row.index(ctx.me) + 1]
        for command in self.sent.values():
            ctx.send(command["client"], apply_command(self.data, self.sessions, command))
""",
    ),
)
