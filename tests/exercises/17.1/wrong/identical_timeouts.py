"""Every server uses the same election timeout."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def reset_election_timer(self):
        self.ctx.set_timer("election", 0.2)
