"""Breaks “There are three nodes, or five”: two nodes are taken for a majority, also when there are five."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/4.py",
    ("return len(nodes) > (len(ctx.peers) + 1) / 2", "return len(nodes) >= 2"),
)
