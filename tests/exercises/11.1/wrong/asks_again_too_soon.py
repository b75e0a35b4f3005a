"""Breaks “whoever asks has an answer within five seconds”: it begins a new ballot every 10 ms, which is less
than the two round trips of the old one take."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/answers_one_client.py",
    ("self.waiting = [message]", "self.waiting.append(message)"),
    ('ctx.set_timer("again", 0.1 + 0.3 * ctx.random.random())', 'ctx.set_timer("again", 0.01)'),
)
