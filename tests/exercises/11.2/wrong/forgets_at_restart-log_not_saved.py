"""Saves the new epoch but not the log that came with it; after a crash its stale log passes for the newest."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        "ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)",
        "ctx.save(promised=self.promised, epoch=self.epoch)",
    ),
)
