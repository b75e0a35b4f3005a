"""A follower acknowledges the new leader's log and saves it in the next statement."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/production/unnamed-ignores_repeated_new_epoch.py",
    (
        """\
from labsupport import message
""",
        """\
from labsupport import (
    message,
)
""",
    ),
    (
        """\
            ctx.save(current_epoch=self.current_epoch, log=self.log)
            ctx.reply(message, Ack())
""",
        """\
            ctx.reply(message, Ack())
            ctx.save(current_epoch=self.current_epoch, log=self.log)
""",
    ),
)
