"""A late configuration replaces a newer one."""

from tests.lessons import replication_reference as reference


class ChainServer(reference.ChainServer):
    def on_chain(self, message, sender, ctx):
        if message.number == self.chain.number:
            return
        self.chain = message
        padded = [None, *message.servers, None]
        position = padded.index(ctx.me)
        self.predecessor = padded[position - 1]
        self.successor = padded[position + 1]
        if message.joining != ctx.me:
            self.has_state = True
        if self.successor is None:
            self.sent = []
