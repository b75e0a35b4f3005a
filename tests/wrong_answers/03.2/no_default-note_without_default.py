"""The note is optional but has no default, so it is None. Breaks 'a note is empty where nobody wrote one'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/03.2/plain_text.py",
    ('5: string note = "",', "5: optional string note,"),
)
