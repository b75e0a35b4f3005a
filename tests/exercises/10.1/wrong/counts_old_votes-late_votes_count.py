"""Does not look at a vote's term: a late vote of an earlier campaign makes a second leader."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    (
        'if self.role == "candidate" and message.term == self.current_term and message.vote_granted:',
        'if self.role == "candidate" and message.vote_granted:',
    ),
)
