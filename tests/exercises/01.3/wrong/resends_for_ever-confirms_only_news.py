"""Confirms only gossip with something new in it, so after a lost answer the sender repeats for ever. Breaks "when
all have all, the nodes send nothing"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    (
        """\
        self.learn(message.values, ctx)
""",
        """\
        if all(value in self.values for value in message.values):
            return
        self.learn(message.values, ctx)
""",
    ),
)
