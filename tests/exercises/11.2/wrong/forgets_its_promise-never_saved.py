"""Breaks “no acknowledged write is ever lost”: the promise is forgotten in a crash, and after it the node takes
changes of the old leader, which the new one has not seen."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    ("            ctx.save(promised=self.promised)\n", ""),
    (
        "ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)",
        "ctx.save(epoch=self.epoch, log=self.log)",
    ),
)
