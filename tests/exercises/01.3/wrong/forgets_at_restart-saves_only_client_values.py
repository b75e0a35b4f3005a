"""Saves when a client brings a value, but not when gossip does, so a crash loses confirmed values. Breaks "bring
each value to every node"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
        self.learn([message.message], ctx)
""",
        """\
        self.learn([message.message], ctx)
        ctx.save(values=list(self.values))
""",
    ),
    ("            ctx.save(values=list(self.values))\n", ""),
)
