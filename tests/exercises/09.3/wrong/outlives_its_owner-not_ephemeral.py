"""The place is not ephemeral, so a dead one blocks the line for ever."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.3/right/looks_each_round.py",
    (
        'client.create(f"/line/{me}-", ephemeral=True, sequence=True)',
        'client.create(f"/line/{me}-", sequence=True)',
    ),
)
