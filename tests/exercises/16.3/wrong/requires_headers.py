"""Assume that every message has headers."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/16.3/base/1.py",
    (
        "parent = propagate.extract(properties.headers or {})",
        "parent = propagate.extract(properties.headers)",
    ),
)
