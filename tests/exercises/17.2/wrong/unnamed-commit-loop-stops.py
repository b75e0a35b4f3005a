"""The search for a new commit index stops at the first entry of an earlier term.

In raftos, the loop broke at an entry of another term, so the commit index stopped advancing.

Reported in: https://github.com/zhebrak/raftos/pull/30
"""

from tests.lessons.raft_reference import Reference


class RaftNode(Reference):
    def advance_commit_index(self):
        for index in range(self.commit_index + 1, self.last_index() + 1):
            if not self.may_commit(index):
                break
            self.commit(index)
