"""A delayed snapshot makes the follower discard the matching entries after it.

etcd's Raft truncated matched entries of the current term when it restored a delayed snapshot.

Reported in: https://github.com/etcd-io/etcd/pull/1763
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        if snapshot["index"] >= self.snapshot["index"]:
            self.log = []
            self.replace_log_prefix(snapshot)
            self.restore_snapshot()
