"""The log is saved, and not whom it comes from."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    ("ctx.save(epoch=self.epoch, log=self.log)", "ctx.save(log=self.log)"),
)
