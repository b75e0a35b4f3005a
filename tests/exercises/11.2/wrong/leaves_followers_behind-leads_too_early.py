"""Breaks “bring them to the others, and only then take writes”, and lets reads show what may be gone later: it
leads and counts everything as soon as it has the best log itself, before a majority has it."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/3.py",
    (
        """\
        await self.majority(NewLeader(epoch, best.log), ctx)
        if self.epoch != epoch:
            return  # somebody newer leads
""",
        """\
        if self.promised != epoch:
            return  # somebody newer leads
        self.epoch, self.log = epoch, best.log
        ctx.save(epoch=epoch, log=self.log)
        ctx.spawn(self.majority(NewLeader(epoch, list(best.log)), ctx))
""",
    ),
)
