"""Does not save which leader its log comes from; after a crash a stale log beats it, and writes are lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    (
        "ctx.save(promised=self.promised, epoch=self.epoch, log=self.log)",
        "ctx.save(promised=self.promised, log=self.log)",
    ),
)
