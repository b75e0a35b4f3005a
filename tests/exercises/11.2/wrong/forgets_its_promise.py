"""The new epoch is saved with the log that comes later."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    ("            ctx.save(promised=self.promised)\n", ""),
    (
        "ctx.save(epoch=self.epoch, log=self.log)",
        "ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)",
    ),
)
