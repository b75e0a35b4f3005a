"""Waits anew after every request, also a refused one: who asks in vain again and again keeps all from leading."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/10.1/right/set_of_voters.py",
    ("            self.reset_election_timer(ctx)\n", "        self.reset_election_timer(ctx)\n"),
)
