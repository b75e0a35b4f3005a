"""Requirement 2. A new member counts as a replica of the entries that were pending when it was added."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        '            self.propose({"members"',
        "            if self.last_index() > self.commit_index:\n"
        "                self.match_index.setdefault(message.server, self.last_index())\n"
        '            self.propose({"members"',
    ),
)
