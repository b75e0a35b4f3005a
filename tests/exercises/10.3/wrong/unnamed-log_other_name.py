"""Saves the log as 'entries': after a snapshot, which cuts 'log', a restart puts old entries in wrong places."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.3/right/plain_saves.py",
    ('self.log = Log(ctx.load("log", []))', 'self.log = Log(ctx.load("entries", []))'),
    ("ctx.save(log=list(self.log))", "ctx.save(entries=list(self.log))"),
)
