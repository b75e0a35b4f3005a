"""The coordinator counts votes instead of voters."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/15.1/base/1.py",
    ("self.yes_votes[txid] = set()", "self.yes_votes[txid] = []"),
    (
        """\
        self.yes_votes[txid].add(sender)
        if self.yes_votes[txid] == set(self.requests[txid].items):
""",
        """\
        self.yes_votes[txid].append(sender)
        if len(self.yes_votes[txid]) == len(self.requests[txid].items):
""",
    ),
)
