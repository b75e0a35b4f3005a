"""A server erases its saved vote when it applies its own removal.

Model-written.
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def apply(self, entry, request):
        if self.ctx.me not in entry.get("members", [self.ctx.me]):
            self.ctx.save(voted_for=None)
        super().apply(entry, request)
