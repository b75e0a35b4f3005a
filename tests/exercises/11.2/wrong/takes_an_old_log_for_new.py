"""Breaks “no acknowledged write is ever lost”: with its promise a node already gives its old log the new epoch;
if that leader dies before it has brought the right log, the old one looks like the newest."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
        ctx.reply(message, History(yes, self.promised, self.epoch, self.log))
""",
        """\
        ctx.reply(message, History(yes, self.promised, self.epoch, self.log))
        if yes:
            self.epoch = message.epoch
            ctx.save(epoch=self.epoch)
""",
    ),
)
