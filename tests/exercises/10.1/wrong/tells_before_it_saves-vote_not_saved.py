"""Sets self.voted_for by hand, so it is not saved: after a crash the node votes again in the same term."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    ("self.set_term_and_vote(self.current_term, sender, ctx)", "self.voted_for = sender"),
)
