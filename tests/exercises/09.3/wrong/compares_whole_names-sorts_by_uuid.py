"""Sorts by the whole name, which begins with a uuid, so newcomers jump the line."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        'line = sorted(client.get_children("/line"), key=lambda name: name[-10:])',
        'line = sorted(client.get_children("/line"))',
    ),
)
