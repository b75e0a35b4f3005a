"""The last arrival decides."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/06.3/right/word_by_word.py",
    ("place.setdefault(message, number)", "place[message] = number"),
)
