"""Three points for each node."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.1/right/hundred_points.py",
    (
        'self.points = sorted((place(f"{node}/{number}"), node) for node in nodes for number in range(100))',
        'self.points = sorted((place(f"{node}/{number}"), node) for node in nodes for number in range(3))',
    ),
)
