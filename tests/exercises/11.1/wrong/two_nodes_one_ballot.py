"""A ballot is a number that each node counts for itself."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        'self.promised, self.accepted = ctx.load("promised", [0, ""]), ctx.load("accepted", [])',
        'self.promised, self.accepted = ctx.load("promised", [0]), ctx.load("accepted", [])',
    ),
    (
        "self.ballot = self.promised = [self.promised[0] + 1, ctx.me]",
        "self.ballot = self.promised = [self.promised[0] + 1]",
    ),
)
