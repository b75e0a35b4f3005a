"""A heartbeat from an earlier term gets no response."""

from tests.lessons.edited_solution import edited

RaftNode = edited("x-17", "RaftNode", ("            self.reject(leader, self.last_index())\n", ""))
