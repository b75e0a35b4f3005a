"""A short silence is taken for a bad link, and who is behind one is never suspected again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/wrong/gives_up_on_who_came_back.py",
    (
        """\
    def on_heartbeat(self, message, sender, ctx):
""",
        """\
    def on_heartbeat(self, message, sender, ctx):
        silence = ctx.now() - self.heard[sender]
""",
    ),
    (
        "self.patience[sender] = 1e9",
        'self.patience[sender] = float("inf") if silence < 1.8 else 4',
    ),
)
