"""Leaves coupon in as a field with a comment. Breaks 'coupon is gone for good: nobody reads it'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    (
        "// 3 was coupon: never use this number again",
        "3: optional string coupon,  // 3 is deprecated: never use this number again",
    ),
)
