"""The last arrival decides."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/06.3/word_by_word.py",
    ("place.setdefault(message, number)", "place[message] = number"),
)
