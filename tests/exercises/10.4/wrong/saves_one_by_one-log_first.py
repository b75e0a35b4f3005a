"""Saves the log, and then the snapshot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.4/base/1.py",
    (
        """\
        ctx.save(snapshot=[count, last_term, self.state], log=entries)
""",
        """\
        ctx.save(log=entries)
        ctx.save(snapshot=[count, last_term, self.state])
""",
    ),
)
