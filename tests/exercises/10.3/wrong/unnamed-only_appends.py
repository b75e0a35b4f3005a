"""Adds the new entries to the list on the disk and never takes any away. Breaks "the log's first `count` entries
stay, and these follow": what a new leader has replaced is back after a crash."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.3/right/plain_saves.py",
    (
        "ctx.save(log=list(self.log))",
        'ctx.save(log=list(ctx.load("log", [])) + list(entries))',
    ),
)
