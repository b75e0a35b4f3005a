"""A follower adopts the term of any AppendEntries, even a lower one.

In NebulaGraph, a delayed request of an old leader lowered a server's term, after which it voted twice.

Reported in: https://github.com/vesoft-inc/nebula/issues/2405
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def accept_leader(self, term, leader):
        self.observe_term(term)
        self.term = term
        return super().accept_leader(term, leader)
