"""Of two siblings the first one is continued."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.3/right/compares_each_writer.py",
    ("for other, _ in seen:", "for other, _ in seen[:1]:"),
)
