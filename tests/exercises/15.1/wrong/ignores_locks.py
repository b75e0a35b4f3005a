"""Only a committed transaction makes an item unavailable."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    (
        """\
            holder = self.locks.setdefault(message.item, txid)
""",
        """\
            if self.states.get(self.locks.get(message.item)) != "committed":
                self.locks[message.item] = txid
            holder = self.locks[message.item]
""",
    ),
)
