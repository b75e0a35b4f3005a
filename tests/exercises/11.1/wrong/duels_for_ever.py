"""Whoever is refused tries again at once, with a higher ballot."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/1.py",
    (
        """\
class Paxos(Member):
""",
        """\
@message
class Refused:
    ballot: list


class Paxos(Member):
""",
    ),
    (
        """\
            ctx.send(sender, Promise(message.ballot, self.accepted))
""",
        """\
            ctx.send(sender, Promise(message.ballot, self.accepted))
        else:
            ctx.send(sender, Refused(self.promised))

    def on_refused(self, message, sender, ctx):
        if self.waiting and message.ballot > self.ballot:
            self.promised = max(self.promised, message.ballot)
            self.on_timer("again", ctx)
""",
    ),
    (
        """\
            ctx.send(sender, Accepted(message.ballot, message.value))
""",
        """\
            ctx.send(sender, Accepted(message.ballot, message.value))
        else:
            ctx.send(sender, Refused(self.promised))
""",
    ),
)
