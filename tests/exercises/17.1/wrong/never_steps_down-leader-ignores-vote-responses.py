"""Requirement 7. A late refusal of a vote carries a later term, and the leader keeps leading."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "    def on_request_vote_response(self, message, sender, ctx):\n",
        "    def on_request_vote_response(self, message, sender, ctx):\n"
        '        if self.role != "candidate":\n'
        "            return\n",
    ),
)
