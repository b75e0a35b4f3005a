"""The log is saved, but the term and the vote are not.

PySyncObj saved its log but reset the term and the vote at each start, so replicas diverged after a restart.

Reported in: https://github.com/bakwc/PySyncObj/pull/202
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def save_term_and_vote(self):
        pass
