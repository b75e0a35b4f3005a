"""Says that it has accepted, and saves it afterwards."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/wrong/forgets_its_promise-answers_first.py",
    (
        """\
        self.promised = max(self.promised, message.ballot)
        ctx.reply(message, Promise(self.promised, self.accepted))
        ctx.save(promised=self.promised)

    def on_accept(self, message, sender, ctx):
        if message.ballot >= self.promised:
            self.promised, self.accepted = message.ballot, [message.ballot, message.value]
            ctx.save(promised=self.promised, accepted=self.accepted)
        ctx.reply(message, Accepted(self.promised, message.value))
""",
        """\
        if message.ballot > self.promised:
            self.promised = message.ballot
            ctx.save(promised=self.promised)
        ctx.reply(message, Promise(self.promised, self.accepted))

    def on_accept(self, message, sender, ctx):
        if message.ballot < self.promised:
            ctx.reply(message, Accepted(self.promised, message.value))
            return
        self.promised, self.accepted = message.ballot, [message.ballot, message.value]
        ctx.reply(message, Accepted(self.promised, message.value))
        ctx.save(promised=self.promised, accepted=self.accepted)
""",
    ),
)
