"""A late commit overwrites a newer session.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/18/pull_and_records.py",
    ('            if entry["sequence"] > state["sessions"].get(entry["client"], [0])[0]:\n    ', ""),
)
