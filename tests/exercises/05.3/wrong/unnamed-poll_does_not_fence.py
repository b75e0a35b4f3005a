"""A poll at n2 does not fence off late copies.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    ("        ctx.save(asked=True)\n", ""),
)
