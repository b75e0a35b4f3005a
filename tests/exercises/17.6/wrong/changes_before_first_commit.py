"""A new leader starts a change before it has committed an entry of its term.

Copycat accepted joins before its no-op entry was committed. The report refers to the bug in single-server changes that
was announced on the raft-dev list.

Reported in: https://github.com/atomix/copycat/issues/23
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def has_committed_in_term(self):
        return True
