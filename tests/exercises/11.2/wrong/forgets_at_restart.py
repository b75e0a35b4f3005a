"""What a new leader brings is not saved."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/2.py",
    ("            ctx.save(epoch=self.epoch, log=self.log)\n", ""),
)
