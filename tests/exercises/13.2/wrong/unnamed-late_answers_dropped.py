"""Drops answers that took more than two seconds: when only slow workers are left, the job never ends."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/13.2/right/id_per_attempt.py",
    ("self.attempts.append(piece)", "self.attempts.append((piece, ctx.now()))"),
    (
        """\
        piece = self.attempts[message.id - 1]
        if piece["result"] is None:
""",
        """\
        piece, at = self.attempts[message.id - 1]
        if piece["result"] is None and ctx.now() - at <= 2:
""",
    ),
)
