"""The second item under Given. A delayed snapshot of an earlier term is acknowledged with the current term."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "        if self.accept_leader(message.term, sender):\n            self.install(",
        "        if self.accept_leader(max(message.term, self.term), sender):\n            self.install(",
    ),
)
