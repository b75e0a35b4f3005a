"""A client gets the result of another leader's entry that has the same command."""

from tests.lessons.edited_solution import edited

Clients = edited(
    "x-10-5",
    "Clients",
    ("(self.current_term, request)", "(command, request)"),
    ("if term == proposed_term", "if self.log.entry_at(index).command == proposed_term"),
)
