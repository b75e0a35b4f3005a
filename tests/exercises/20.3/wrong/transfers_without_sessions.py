"""A new tail installs only the data."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def on_chain_state(self, message, sender, ctx):
        if sender == self.predecessor and (not self.has_state):
            self.applied = message.index
            self.data = message.data
            self.has_state = True
