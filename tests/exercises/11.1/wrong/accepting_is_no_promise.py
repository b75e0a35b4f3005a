"""Accepting a ballot leaves the promise as it was."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
""",
        """\
            self.accepted = [message.ballot, message.value]
            ctx.save(accepted=self.accepted)
""",
    ),
)
