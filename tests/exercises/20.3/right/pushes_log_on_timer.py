"""Send the whole log on a timer, fenced by the configuration number, without acknowledgements."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/20.3/right/polls_predecessor.py",
    (
        """\


@message
class Pull:
    number: int
    start: int
""",
        "",
    ),
    (
        """\
        if self.before:
            ctx.send(self.before, Pull(self.chain.number, len(self.log)))

    def on_pull(self, message, sender, ctx):
        if self.ready and message.number == self.chain.number:
            ctx.send(sender, Entries(message.number, message.start, self.log[message.start :]))""",
        """\
        if self.ready and self.after:
            ctx.send(self.after, Entries(self.chain.number, 0, list(self.log)))""",
    ),
)
