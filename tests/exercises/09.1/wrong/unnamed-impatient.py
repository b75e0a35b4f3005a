"""Breaks “all living nodes name the same leader”: the leader is missed after as long as the pause between its
heartbeats, so that a message that takes some milliseconds longer throws it out again and again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/base/2.py",
    ('ctx.set_timer("silence", 0.8)', 'ctx.set_timer("silence", 0.4)'),
    ('ctx.set_timer("say it again", 0.3)', 'ctx.set_timer("say it again", 0.4)'),
)
