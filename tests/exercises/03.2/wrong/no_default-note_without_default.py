"""The note is optional but has no default, so it is None. Breaks 'a note is empty where nobody wrote one'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/03.2/right/plain_text.py",
    ('5: string note = "",', "5: optional string note,"),
)
