"""A follower does not save its promise; after a crash it helps the old leader, whose write is then lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/base/1.py",
    ("            ctx.save(promised=self.promised)\n", ""),
)
