"""Looks at all promises again when one more comes after the majority, and sends Accept once more, perhaps with
another value under the same ballot. Breaks 'all clients are told the same value' when the last promise tells of
an older value."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/2.py",
    (
        "if message.ballot != self.ballot or self.value is not None:",
        "if message.ballot != self.ballot:",
    ),
)
