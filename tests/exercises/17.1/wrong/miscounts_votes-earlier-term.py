"""A candidate counts votes from its earlier elections.

A candidate in akka-raft did not check the term of a vote, so delayed votes could elect it.

Reported in: https://github.com/ktoso/akka-raft/issues/46
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def on_request_vote_response(self, message, sender, ctx):
        self.observe_term(message.term)
        if self.role == "candidate" and message.vote_granted:
            self.count_vote(sender)
