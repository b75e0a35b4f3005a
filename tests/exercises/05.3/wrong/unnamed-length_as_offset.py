"""Takes the number of records for the next offset, though n2's log may have a gap: it gives an offset twice."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    ("offset = records[-1][0] + 1 if records else 0", "offset = len(records)"),
)
