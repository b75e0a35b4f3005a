"""Does not write an empty text, so the old schedule stays in the store."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/09.2/right/two_loops.py",
    (
        'if not put_if_leader(url, "schedule", text, "leader", token):',
        'if text and not put_if_leader(url, "schedule", text, "leader", token):',
    ),
)
