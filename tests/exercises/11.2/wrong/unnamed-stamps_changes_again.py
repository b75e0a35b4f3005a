"""Puts its epoch before each change of the log that wins, and a pair into the place of a value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        """\
    async def on_lead(self, message, sender, ctx):
""",
        """\
    async def on_lead(self, message, sender, ctx):
        ### BEGIN SOLUTION
        #: raise NotImplementedError("what does a new leader ask, and what does it tell?")
""",
    ),
    (
        """\
        await self.majority(NewLeader(epoch, newest.log), ctx)
""",
        """\
        log = [[epoch, change] for change in newest.log]
        await self.majority(NewLeader(epoch, log), ctx)
""",
    ),
    (
        "self.promised = message.epoch",
        "self.promised = message.epoch  # from now on the old leader finds no majority",
    ),
    (
        """\
            ctx.save(epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
""",
        """\
            ctx.save(epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
        ### END SOLUTION
""",
    ),
)
