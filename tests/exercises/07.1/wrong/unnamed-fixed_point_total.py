"""Shares 2000 points among the nodes: when one comes, old nodes lose points, and keys move between them."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.1/right/walk_clockwise.py",
    (
        """\
        self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(200))
""",
        """\
        many = 2000 // len(nodes)
        self.points = sorted((number(f"{node}/{each}"), node) for node in nodes for each in range(many))
""",
    ),
)
