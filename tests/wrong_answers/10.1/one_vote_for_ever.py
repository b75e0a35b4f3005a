"""Takes its old vote along into the new term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "base_answers/10.1/1.py",
    ("self.change_term(term, None, ctx)", "self.change_term(term, self.vote, ctx)"),
)
