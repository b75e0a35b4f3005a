"""When no attempt was answered the teller says refused, though the deposit may have been made. Breaks 'unknown if
you cannot know'."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/02.3/right/one_lock_and_a_dict.py",
    ('return "unknown", None', 'return "refused", None'),
)
