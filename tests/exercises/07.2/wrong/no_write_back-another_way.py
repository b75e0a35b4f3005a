"""A read answers as soon as it has found the newest value: a later reader may see the old one."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/base/1.py",
    ("        await self.majority(Version(message.key, newest.number, newest.value), ctx)\n", ""),
)
