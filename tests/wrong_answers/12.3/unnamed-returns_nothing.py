"""The worker's function returns None, not bytes: the worker dies after each printed label, so a good text is
printed three times and given up."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/12.3/one_by_one.py",
    ('        return b"printed"\n', ""),
)
