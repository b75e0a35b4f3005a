"""Catches JSONDecodeError only, so bytes that are no UTF-8 end the worker again and again. Breaks 'Dead-letter a
body that is no JSON'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    (
        "except (ValueError, KeyError, TypeError):",
        "except (json.JSONDecodeError, KeyError, TypeError):",
    ),
)
