"""A router numbers its attempts from 1 after every start."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/two_phase_commit.py",
    (
        "class Router(Node):\n",
        """\
class Router(Node):
    attempts = 0

""",
    ),
    (
        '        attempt = f"{ctx.me}-{ctx.random.getrandbits(48):x}"',
        '        self.attempts += 1\n        attempt = f"{ctx.me}-{self.attempts}"',
    ),
)
