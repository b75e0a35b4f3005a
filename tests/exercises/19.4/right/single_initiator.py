"""Every request is forwarded to one branch, which starts all snapshots.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        "        self.join(message.snapshot_id, ctx)",
        """\
        first = min(ctx.me, *ctx.peers)
        if ctx.me == first:
            self.join(message.snapshot_id, ctx)
        else:
            ctx.send(first, message)""",
    ),
)
