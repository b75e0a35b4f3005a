"""A follower sets no timer for the leader's silence, so a dead leader is named for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/classic_bully.py",
    ('ctx.set_timer("missed", 0.6)', 'ctx.cancel_timer("missed")'),
)
