"""Selects among the reported proposals by their round alone."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/base/3.py",
    (
        "_, value = max(proposals)  # Proposals are ordered by their ballots.",
        "_, value = max(proposals, key=lambda p: p[0][0])  # Proposals are ordered by their ballots.",
    ),
)
