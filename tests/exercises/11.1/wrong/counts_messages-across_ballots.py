"""Its count of votes goes on from ballot to ballot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/tells_too_soon-one_vote.py",
    ("self.waiting = []", "self.waiting, self.votes = [], 0"),
    ("self.promises, self.votes = {}, set()", "self.promises = {}"),
    (
        """\
            self.votes.add(sender)
            if self.votes:
""",
        """\
            self.votes += 1
            if self.votes > len(ctx.peers) / 2:
""",
    ),
)
