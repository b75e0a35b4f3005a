"""The comment says that coupon is gone, but not which number it had. Breaks 'a comment names its number'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    (
        "// 3 was coupon: never use this number again",
        "// coupon was removed in version 2",
    ),
)
