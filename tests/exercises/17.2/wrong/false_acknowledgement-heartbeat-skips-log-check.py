"""Requirement 5. A diverged follower acknowledges an empty AppendEntries at the leader's last index. This answer's
own leader does not send one, but the contract lets the check do so.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ("if not self.matches(message.prev_log_index,", "if message.entries and not self.matches(message.prev_log_index,"),
)
