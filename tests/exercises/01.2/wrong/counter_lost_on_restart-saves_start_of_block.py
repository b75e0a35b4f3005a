"""Saves the start of a reserved block instead of its end, and so uses the block again after a crash. Breaks "no id
comes twice"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.2/right/reserved_blocks.py",
    ("ctx.save(limit=self.limit)", "ctx.save(limit=self.next)"),
)
