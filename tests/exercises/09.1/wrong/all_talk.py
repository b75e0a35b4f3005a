"""Each node tells all others ten times a second that it lives."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.1/right/tells_all_slowly.py",
    ('ctx.set_timer("tell", 0.5)', 'ctx.set_timer("tell", 0.1)'),
    (
        "alive = [peer for peer, at in self.heard.items() if ctx.now() - at < 1.2]",
        "alive = [peer for peer, at in self.heard.items() if ctx.now() - at < 0.5]",
    ),
)
