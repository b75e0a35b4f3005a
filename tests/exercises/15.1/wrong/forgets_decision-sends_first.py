"""The coordinator saves its decision after it has sent it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ("        ctx.save(decisions=self.decisions)\n", ""),
    (
        """\
            ctx.reply(request, BookResult(txid, commit))
""",
        """\
            ctx.reply(request, BookResult(txid, commit))
        ctx.save(decisions=self.decisions)
""",
    ),
)
