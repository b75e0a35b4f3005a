"""The voters of earlier elections still count."""

from tests.lessons.edited_solution import edited

RaftNode = edited("x-17", "RaftNode", ("self.votes = set()", 'self.votes = getattr(self, "votes", set())'))
