"""A server forgets all sessions when it applies its own removal.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def apply(self, entry, request):
        if self.ctx.me not in entry.get("members", [self.ctx.me]):
            self.sessions = {}
        super().apply(entry, request)
