"""Breaks "whatever was answered with a yes outlives the death of `n1`": commits are sent to n2 once, without
waiting for its word; a lost message makes n2 begin too early."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/4.py",
    (
        """\
        await self.second(CommitOffsets(message.offsets), ctx)
""",
        """\
        if ctx.me == "n1":
            ctx.send("n2", CommitOffsets(message.offsets))
""",
    ),
    (
        """\
    def on_list_committed_offsets(self, message, sender, ctx):
""",
        """\
    def on_commit_offsets_ok(self, message, sender, ctx):
        pass  # the answer of n2

    def on_list_committed_offsets(self, message, sender, ctx):
""",
    ),
)
