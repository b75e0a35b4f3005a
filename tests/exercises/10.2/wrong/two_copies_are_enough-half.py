"""Takes half of four nodes for a majority."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/base/1.py",
    (
        "on_most = lengths[(len(lengths) - 1) // 2]",
        "on_most = lengths[len(lengths) // 2]",
    ),
)
