"""Does not expect JSON that is no object, so a list or a number ends the worker with a TypeError. Breaks 'Dead-
letter a body that lacks one of the three'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.1/right/script_and_generator.py",
    ("except (ValueError, KeyError, TypeError):", "except (ValueError, KeyError):"),
)
