"""A presumed abort is announced but not saved.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/participants_inquire.py",
    (
        """\
        if message.txid not in self.log:
            self.decide(message.txid, False, ctx)
""",
        """\
        if message.txid not in self.log:
            ctx.send(sender, Decision(message.txid, False))
            return
""",
    ),
)
