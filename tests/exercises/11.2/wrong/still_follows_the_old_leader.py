"""A node tells its log, and goes on with the old leader until the new log comes."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    (
        """\
            self.promised = message.epoch
            ctx.save(promised=self.promised)
""",
        "",
    ),
    (
        """\
        if message.epoch == self.promised:
            self.epoch, self.log = message.epoch, message.log
            ctx.save(epoch=self.epoch, log=self.log)
""",
        """\
        if message.epoch >= self.promised:
            self.promised = self.epoch = message.epoch
            self.log = message.log
            ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)
""",
    ),
)
