"""The participant sends its vote before it saves it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
            self.states[txid] = "prepared" if holder == txid else "aborted"
""",
        """\
            self.states[txid] = "prepared" if holder == txid else "aborted"
            ctx.send(sender, Vote(txid, holder == txid))
""",
    ),
)
