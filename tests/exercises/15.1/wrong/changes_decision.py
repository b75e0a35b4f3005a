"""An inquiry during the vote is answered with an abort that is not recorded."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
            return  # The votes are still being collected, and the participant will retry its inquiry.
""",
        """\
            ctx.send(sender, Decision(message.txid, False))
            return
""",
    ),
)
