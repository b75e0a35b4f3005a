"""Assume that every message has headers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/16.3/1.py",
    (
        "parent = propagate.extract(properties.headers or {})",
        "parent = propagate.extract(properties.headers)",
    ),
)
