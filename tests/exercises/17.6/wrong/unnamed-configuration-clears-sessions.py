"""A server forgets all sessions when it applies a configuration.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def apply(self, entry, request):
        if "members" in entry:
            self.sessions = {}
        super().apply(entry, request)
