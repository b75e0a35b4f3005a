"""A history that arrives after the recovery makes the leader distribute its old log again."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.2/right/plain_handlers.py",
    (" or self.enough(self.histories, ctx)", ""),
)
