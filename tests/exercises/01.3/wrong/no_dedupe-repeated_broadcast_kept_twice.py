"""Stores the value of a Broadcast without looking whether it has it. Breaks "all values that the node has, each
once"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
        self.learn([message.message], ctx)
""",
        """\
        self.values.append(message.message)
        ctx.save(values=list(self.values))
        self.spread(ctx)
""",
    ),
)
