"""A crash between two saves leaves the old vote with the new term."""

from tests.lessons.edited_solution import edited

Persistence = edited(
    "x-10-3",
    "Persistence",
    ("ctx.save(term=term, vote=voted_for)", "ctx.save(term=term)\n        ctx.save(vote=voted_for)"),
)
