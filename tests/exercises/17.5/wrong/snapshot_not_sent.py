"""The leader sends a lagging follower the entries after its snapshot instead."""

from labsupport.lessons.l17_raft_project.contract import AppendEntries
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def send_snapshot(self, peer):
        request = AppendEntries(self.term, self.snapshot["index"], self.snapshot["term"], self.log, self.commit_index)
        self.ctx.send(peer, request)
