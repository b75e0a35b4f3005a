"""Requirement 6. Two of four servers commit an entry. (With majority elections this loses no data, but the
statement demands a majority.)
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    (
        "return self.is_majority([self.ctx.me, *followers])",
        "return 1 + len(followers) >= (len(self.members()) + 1) // 2",
    ),
)
