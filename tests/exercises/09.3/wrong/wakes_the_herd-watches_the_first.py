"""Everybody watches the first place, so all are woken when the leader leaves."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        'if client.exists(f"/line/{line[line.index(mine) - 1]}", watch=woken.put):',
        'if client.exists(f"/line/{line[0]}", watch=woken.put):',
    ),
)
