"""The other node says yes to a copy that it keeps in memory only. Breaks "outlives a crash ... and the death of
n1": n2 crashes and starts again without it, and then n1 dies."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/base/2.py",
    ("            ctx.save(logs=self.logs)\n", ""),
)
