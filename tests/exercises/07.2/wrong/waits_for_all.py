"""Waits for an answer of every node."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/07.2/right/asks_a_majority_twice.py",
    (
        "while len(answers) <= len(ctx.peers) / 2:",
        "while len(answers) <= len(ctx.peers):",
    ),
)
