"""Saves the term without the vote: after a crash the node votes again in the same term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.3/right/plain_saves.py",
    ("ctx.save(term=term, vote=vote)", "ctx.save(term=term)"),
)
