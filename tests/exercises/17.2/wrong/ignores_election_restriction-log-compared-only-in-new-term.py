"""Requirement 4. A candidate that lacks committed entries is refused, and the duplicate of its request is granted."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "        self.observe_term(message.term)\n        is_free",
        "        is_new_term = message.term > self.term\n        self.observe_term(message.term)\n        is_free",
    ),
    ("is_free and self.is_up_to_date(message)", "is_free and (not is_new_term or self.is_up_to_date(message))"),
)
