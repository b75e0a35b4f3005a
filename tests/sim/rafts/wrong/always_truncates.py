"""Bug: truncate the log on every AppendEntries, so that a delayed message erases newer entries."""

from right import Raft


class Wrong(Raft):
    def take(self, message):
        self.log[message.prev_index :] = message.entries
        return True
