"""A write ignores the earlier reads.

This answer is model-written, with knowledge of the check.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/19.3/right/read_and_write_vectors.py",
    ("needed = [read, written]", "needed = [written] if comment else [read, written]"),
)
