"""Installs the leader's snapshot in memory only: a crash loses what the node has told the leader it has."""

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
""",
    ),
)
