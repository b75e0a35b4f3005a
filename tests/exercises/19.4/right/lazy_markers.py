"""Markers are sent after a delay, or immediately before the next payment.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.4/base/1.py",
    (
        "        self.balance -= message.amount",
        """\
        self.on_timer("flush", ctx)
        self.balance -= message.amount""",
    ),
    (
        "        self.recording = {}  # This holds the peers whose markers each unfinished snapshot awaits.",
        """\
        self.unsent = []
        self.recording = {}  # This holds the peers whose markers each unfinished snapshot awaits.""",
    ),
    (
        """\
        for peer in ctx.peers:
            ctx.send(peer, Marker(snapshot_id))""",
        """\
        self.unsent.append(snapshot_id)
        ctx.set_timer(snapshot_id, 0.2)

    def on_timer(self, name, ctx):
        for snapshot_id in self.unsent:
            for peer in ctx.peers:
                ctx.send(peer, Marker(snapshot_id))
        self.unsent = []""",
    ),
)
