"""The contract on progress. The addition of n4 commits before n4 hears of it, and the leader crashes. Three of
four servers are connected, but n4 never votes.
"""

from tests.lessons.edited_solution import edited

RaftNode = edited(
    "x-17",
    "RaftNode",
    ("        if self.has_live_leader():", "        if self.has_live_leader() or not self.may_campaign():"),
)
