"""Breaks “all clients are told the same value”: it counts the votes for a value over all its ballots, but a
value is chosen only by a majority under one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/4.py",
    (
        "self.ballot, self.promises, self.votes = None, {}, set()",
        "self.ballot, self.promises, self.votes = None, {}, {}",
    ),
    ("self.promises, self.votes = {}, set()", "self.promises = {}"),
    (
        """\
        if message.ballot == self.ballot:
            self.votes.add(sender)
            if self.majority(self.votes, ctx):
""",
        """\
        if self.chosen is None:
            voters = self.votes.setdefault(message.value, set())
            voters.add(sender)
            if self.majority(voters, ctx):
""",
    ),
)
