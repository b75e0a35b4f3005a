"""Bug: compare logs by length only, ignoring the term of the last entry."""

from right import Raft


class Wrong(Raft):
    def up_to_date(self, message):
        return message.last_index >= len(self.log)
