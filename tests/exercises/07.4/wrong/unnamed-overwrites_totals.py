"""Takes over whatever totals come, its own too: an old message wipes out newer Adds."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.4/right/up_and_down.py",
    ("mine[node] = max(mine.get(node, 0), total)", "mine[node] = total"),
)
