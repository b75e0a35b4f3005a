"""The vote of an earlier term stays on the disk."""

from tests.lessons.edited_solution import edited

Persistence = edited(
    "x-10-3",
    "Persistence",
    ("ctx.save(term=term, vote=voted_for)", 'ctx.save(term=term, vote=voted_for or ctx.load("vote"))'),
)
