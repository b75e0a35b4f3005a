"""A follower's own sessions override those of an installed snapshot."""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17", "RaftNode", ('dict(self.snapshot["sessions"])', 'self.snapshot["sessions"] | getattr(self, "sessions", {})')
)
