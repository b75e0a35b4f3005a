"""Counts Accepted messages, not their senders, so a doubled one makes a false majority."""

from tests.lessons.edited_solution import edited_answer

edited_answer(
    globals(),
    "exercises/11.1/right/handlers_and_timer.py",
    (
        "self.ballot, self.promises, self.votes = None, {}, set()",
        "self.ballot, self.promises, self.votes = None, {}, []",
    ),
    (
        "self.ballot, self.promises, self.votes = self.next_ballot(ctx), {}, set()",
        "self.ballot, self.promises, self.votes = self.next_ballot(ctx), {}, []",
    ),
    ("self.votes.add(sender)", "self.votes.append(sender)"),
)
