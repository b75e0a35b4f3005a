"""A follower refuses Maelstrom's requests with NotLeader instead of an error."""

from tests.lessons.edited_solution import edited

RaftNode = edited("x-17", "RaftNode", ("not_leader_response(message, self.leader)", "NotLeader(self.leader)"))
