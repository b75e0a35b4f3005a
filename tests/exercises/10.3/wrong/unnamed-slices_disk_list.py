"""Cuts the list on the disk at count, which ignores a snapshot: replaced entries come back after a crash."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.3/right/plain_saves.py",
    (
        "ctx.save(log=list(self.log))",
        'ctx.save(log=list(ctx.load("log", []))[:count] + list(entries))',
    ),
)
