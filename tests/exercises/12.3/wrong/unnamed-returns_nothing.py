"""The worker's function returns None, not bytes: the worker dies after each printed label, so a good text is
printed three times and given up."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/12.3/right/one_by_one.py",
    ('        return b"printed"\n', ""),
)
