"""Drops heartbeats whose count is not the highest so far, so a restarted peer is not heard for long. Breaks
"restored within 1 s"."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/01.1/right/doubling_with_cap.py",
    (
        """\
        self.count = 0
""",
        """\
        self.count = 0
        self.highest = {}
""",
    ),
    (
        """\
    def on_heartbeat(self, message, sender, ctx):
""",
        """\
    def on_heartbeat(self, message, sender, ctx):
        if message.count <= self.highest.get(sender, 0):
            return
        self.highest[sender] = message.count
""",
    ),
)
