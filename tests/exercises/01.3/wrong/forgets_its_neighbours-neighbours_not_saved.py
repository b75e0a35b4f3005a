"""Forgets its neighbours in a crash, and passes nothing on after it. Breaks "bring each value to every node"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.3/right/remembers_who_has_what.py",
    ('self.neighbours = ctx.load("neighbours", [])', "self.neighbours = []"),
    ("        ctx.save(neighbours=self.neighbours)\n", ""),
)
