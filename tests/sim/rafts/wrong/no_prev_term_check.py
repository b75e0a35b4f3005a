"""Bug: accept entries without checking the term of the preceding entry."""

from right import Raft


class Wrong(Raft):
    def fits(self, message):
        return message.prev_index <= len(self.log)
