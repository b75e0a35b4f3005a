"""Gives each node only five points: some get more than one and a half times their share."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.1/right/walk_clockwise.py",
    (
        'self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(200))',
        'self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(5))',
    ),
)
