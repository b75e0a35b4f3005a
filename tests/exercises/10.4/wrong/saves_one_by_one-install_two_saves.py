"""Install saves the cut log before the snapshot: a crash between loses entries that the node had acknowledged."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        """\
        self.commit_index = self.last_applied = count
        ctx.save(snapshot=[dict(self.state), count, last_term], log=list(self.log))
""",
        """\
        self.commit_index = self.last_applied = count
        ctx.save(log=list(self.log))
        ctx.save(snapshot=[dict(self.state), count, last_term])
""",
    ),
)
