"""A read starts its write-back but answers without waiting for it: the next reader may still see the old value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    (
        "await self.majority(Version(message.key, newest.number, newest.value), ctx)",
        "ctx.spawn(self.majority(Version(message.key, newest.number, newest.value), ctx))",
    ),
)
