"""A node accepts whatever comes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.send(sender, Accepted(message.ballot, message.value))
""",
        """\
        self.promised, self.accepted = max(self.promised, message.ballot), [message.ballot, message.value]
        ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.send(sender, Accepted(message.ballot, message.value))
""",
    ),
)
