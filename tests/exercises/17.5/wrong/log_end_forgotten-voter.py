"""A voter whose log is fully compacted takes its own last term to be 0.

In NuRaft, a follower with a snapshot and no entries voted for candidates that lacked committed entries.

Reported in: https://github.com/eBay/NuRaft/pull/668
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def is_up_to_date(self, request):
        own_term = self.log[-1]["term"] if self.log else 0
        return (request.last_log_term, request.last_log_index) >= (own_term, self.last_index())
