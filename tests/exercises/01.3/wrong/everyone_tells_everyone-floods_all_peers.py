"""Every node passes each value on to all other nodes. Breaks "at most 60 messages"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    ("for peer in self.neighbours:", "for peer in ctx.peers:"),
)
