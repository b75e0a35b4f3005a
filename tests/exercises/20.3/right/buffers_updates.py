"""Early updates wait in a buffer, and gets are passed on toward the tail."""

from dataclasses import asdict

from labsupport.lessons.l20_replication.contract import Chain, CommandResult
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import TailAck, Update


class ChainServer(reference.ChainServer):
    def on_start(self, ctx):
        self.chain = Chain(0, [], None)
        self.predecessor = None
        self.successor = None
        self.has_state = False
        self.data = {}
        self.sessions = {}
        self.applied = 0
        self.early = {}
        self.sent = []
        ctx.set_timer("resend", 0.1)

    def on_command(self, message, sender, ctx):
        if not self.has_state:
            return
        if message.op == "append" and self.predecessor is None:
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get" and self.successor is None:
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))
        elif message.op == "get":
            ctx.send(self.successor, message)

    def on_update(self, message, sender, ctx):
        if sender != self.predecessor or not self.has_state:
            return
        self.early[message.index] = message
        while self.applied + 1 in self.early:
            self.apply(self.early.pop(self.applied + 1), ctx)
        committed = self.applied - len(self.sent)
        if message.index <= committed:
            ctx.send(sender, TailAck(committed))
