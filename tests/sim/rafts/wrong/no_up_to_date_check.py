"""Bug: vote for a candidate without checking that its log is up to date."""

from right import Raft


class Wrong(Raft):
    def up_to_date(self, message):
        return True
