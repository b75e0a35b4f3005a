"""Accepts without looking at its promise, so an overtaken proposer gets a second value chosen."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        """\
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
            ctx.reply(message, Accepted(message.ballot, message.value))
        else:
            ctx.reply(message, Nack(self.promised))
""",
        """\
        self.promised, self.accepted = max(self.promised, message.ballot), [message.ballot, message.value]
        ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.reply(message, Accepted(message.ballot, message.value))
""",
    ),
)
