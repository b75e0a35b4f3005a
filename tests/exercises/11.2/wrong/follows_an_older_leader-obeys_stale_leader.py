"""Takes the log of any NewLeader, also an older epoch's that comes late, and loses acknowledged writes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        """\
        if message.epoch >= self.promised:
            if message.epoch != self.epoch:
                self.promised = self.epoch = message.epoch
                self.log = list(message.log)
                ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
            ctx.reply(message, Ok())
""",
        """\
        if message.epoch != self.epoch:
            self.promised = self.epoch = message.epoch
            self.log = list(message.log)
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
        ctx.reply(message, Ok())
""",
    ),
)
