"""A follower that installs a snapshot keeps its own sessions."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        sessions = self.sessions
        super().install(snapshot)
        self.sessions = sessions
