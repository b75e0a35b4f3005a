"""A late commit overwrites a newer session.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/18/right/pull_and_records.py",
    ('            if entry["sequence"] > state["sessions"].get(entry["client"], [0])[0]:\n    ', ""),
)
