"""A transfer can be sent before the markers.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        """\
        self.recording[snapshot_id] = set(ctx.peers)
""",
        """\
        self.recording[snapshot_id] = set(ctx.peers)
        ctx.set_timer(snapshot_id, 0.001)

    def on_timer(self, snapshot_id, ctx):
""",
    ),
)
