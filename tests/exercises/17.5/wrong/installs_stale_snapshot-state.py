"""An outdated snapshot resets the state machine, while the applied index stays.

openraft installed a snapshot older than its applied index, which reverted the state machine.

Reported in: https://github.com/databendlabs/openraft/pull/543
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def install(self, snapshot):
        if snapshot["index"] > self.commit_index:
            super().install(snapshot)
        else:
            self.machine.restore(snapshot["machine"])
