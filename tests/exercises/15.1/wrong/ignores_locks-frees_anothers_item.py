"""An abort frees the item even if another transaction holds it.

This answer is model-written from the notebook alone.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/right/participants_inquire.py",
    (
        """\
        self.locks = ctx.load("locks", {})
""",
        """\
        self.locks = ctx.load("locks", {})
        self.wanted = {}
""",
    ),
    (
        """\
        txid = message.txid
        if txid not in self.states:
""",
        """\
        txid = message.txid
        self.wanted[txid] = message.item
        if txid not in self.states:
""",
    ),
    (
        """\
        if not message.commit:
""",
        """\
        if not message.commit:
            self.locks.pop(self.wanted.get(txid), None)
""",
    ),
)
