"""A poll at n2 does not fence off late copies.

Model-written.
"""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "right_answers/05.3/parallel_copies_fenced.py",
    ("        ctx.save(asked=True)\n", ""),
)
