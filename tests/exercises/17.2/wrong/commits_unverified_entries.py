"""A follower commits up to the end of its log after a heartbeat that has verified only a prefix.

In Copycat, an empty request with a high commit index made a follower commit its own obsolete entry.

Reported in: https://github.com/atomix/copycat/issues/265
"""

from labsupport.lessons.l17_raft_project.contract import AppendEntries
from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def follow_commit_index(self, leader_commit, match_index):
        self.commit(min(leader_commit, self.last_index()))

    def record_response(self, response, follower):
        next_index = self.next_index[follower]
        if not response.success and response.last_log_index + 1 < next_index:
            previous = max(response.last_log_index, self.snapshot["index"])
            self.ctx.send(follower, AppendEntries(self.term, previous, self.term_at(previous), [], self.commit_index))
        else:
            super().record_response(response, follower)
