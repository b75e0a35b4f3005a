"""Sorts by the whole name, which begins with the start time, so only a candidate who rejoins jumps the line."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    ("import uuid\n", ""),
    (
        "me, leaving, unsure = uuid.uuid4().hex, False, False",
        "me, leaving, unsure = str(time.time_ns()), False, False",
    ),
    (
        'line = sorted(client.get_children("/line"), key=lambda name: name[-10:])',
        'line = sorted(client.get_children("/line"))',
    ),
)
