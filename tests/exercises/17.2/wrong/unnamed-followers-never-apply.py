"""A server applies commands only once it leads."""

from tests.lessons.edited_solution import edited

RaftNode = edited("x-17", "RaftNode", ("self.commit(min(leader_commit, match_index))", "pass"))
