"""Commits are copied, but kept in memory only: a crash forgets them."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/05.3/right/parallel_copies_fenced.py",
    ("        ctx.save(commits=self.commits)\n", ""),
)
