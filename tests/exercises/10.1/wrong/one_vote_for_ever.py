"""Takes its old vote along into the new term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/base/1.py",
    ("self.set_term_and_vote(term, None, ctx)", "self.set_term_and_vote(term, self.voted_for, ctx)"),
)
