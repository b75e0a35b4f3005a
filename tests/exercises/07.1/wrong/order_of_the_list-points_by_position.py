"""Makes points from a node's position in the list: another order of names gives other owners."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.1/right/walk_clockwise.py",
    (
        """\
        self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(200))
""",
        """\
        self.points = sorted(
            (number(f"{index}/{each}"), node) for index, node in enumerate(nodes) for each in range(200)
        )
""",
    ),
)
