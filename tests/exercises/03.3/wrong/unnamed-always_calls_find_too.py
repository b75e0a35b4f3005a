"""Calls find whatever method is named, so a note is never made. Breaks 'calls that method'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.3/base/1.py",
    ("return getattr(client, method)(*arguments)", "return client.find(*arguments)"),
)
