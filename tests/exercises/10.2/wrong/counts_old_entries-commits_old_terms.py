"""Commits whatever a majority has, also of earlier terms: figure 8, an entry that was carried out gets lost."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.2/right/first_conflict.py",
    (
        "if 2 * copies > len(ctx.peers) + 1 and self.log.term_at(count) == self.current_term:",
        "if 2 * copies > len(ctx.peers) + 1:",
    ),
)
