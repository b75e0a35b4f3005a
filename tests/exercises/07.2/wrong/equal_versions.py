"""Two writes at the same moment get the same version."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        "version = [copy.version[0] + 1, ctx.random.random()]",
        "version = [copy.version[0] + 1, 0]",
    ),
)
