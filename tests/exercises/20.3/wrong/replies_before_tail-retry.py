"""The head answers a retry from its session table."""

from dataclasses import asdict

from labsupport.lessons.l20_replication.contract import CommandResult, apply_command
from tests.lessons import replication_reference as reference
from tests.lessons.replication_reference import Update


class ChainServer(reference.ChainServer):
    def on_command(self, message, sender, ctx):
        if not self.has_state:
            return
        if message.op == "append" and self.predecessor is None:
            if self.sessions.get(message.client, [0])[0] == message.seq:
                ctx.send(message.client, apply_command(self.data, self.sessions, message))
                return
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get" and self.successor is None:
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))
