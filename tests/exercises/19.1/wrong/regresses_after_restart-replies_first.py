"""The reply precedes the save.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.1/base/1.py",
    (
        """\
        ctx.save(last=self.last)
        ctx.reply(message, Stamped(self.last))
""",
        """\
        ctx.reply(message, Stamped(self.last))
        ctx.save(last=self.last)
""",
    ),
)
