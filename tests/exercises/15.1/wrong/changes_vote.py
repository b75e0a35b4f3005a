"""A duplicate Prepare finds the item locked and gets a no vote."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
        if txid not in self.states:
""",
        """\
        if self.states.get(txid) == "prepared":
            ctx.send(sender, Vote(txid, False))
            return
        if txid not in self.states:
""",
    ),
)
