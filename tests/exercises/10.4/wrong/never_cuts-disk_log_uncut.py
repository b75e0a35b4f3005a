"""Compact saves the snapshot but not the shorter log: after a restart old entries stand in new places."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/right/one_save.py",
    (
        """\
        self.log = Log(self.log[count:], count, last_term)
        ctx.save(snapshot=[dict(self.state), count, last_term], log=list(self.log))
""",
        """\
        self.log = Log(self.log[count:], count, last_term)
        ctx.save(snapshot=[dict(self.state), count, last_term])
""",
    ),
)
