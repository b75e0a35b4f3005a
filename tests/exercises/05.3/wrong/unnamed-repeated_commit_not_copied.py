"""A commit of an offset that n1 already has is acknowledged without n2."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/copies_all_it_has.py",
    (
        "    def on_commit_offsets(self, message, sender, ctx):\n",
        """\
    def on_commit_offsets(self, message, sender, ctx):
        if message.offsets.items() <= self.committed.items():
            ctx.reply(message, CommitOffsetsOk())
            return
""",
    ),
)
