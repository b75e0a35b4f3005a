"""Every server starts elections, whether or not it is a member."""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def may_campaign(self):
        return True
