"""A late state replaces a newer one."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def on_chain_state(self, message, sender, ctx):
        if sender == self.predecessor:
            self.applied = message.index
            self.data = message.data
            self.sessions = message.sessions
            self.has_state = True
