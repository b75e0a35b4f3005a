"""A replica stores whichever version arrives last."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/wrong/unnamed-ignores_falsy_values.py",
    ("message.value and message.version > current_version", "message.version != current_version"),
)
