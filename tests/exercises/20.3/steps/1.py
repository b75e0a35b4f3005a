from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import Chain, CommandResult, apply_command


@message
class Update:
    index: int  # The head numbers the updates, from 1.
    command: dict


@message
class TailAck:
    index: int  # The tail has applied every update up to this one.


@message
class ChainState:
    index: int
    data: dict
    sessions: dict


class ChainServer(Node):
    """Act as the head, a middle server or the tail, as the current chain demands."""

    def on_start(self, ctx):
        self.chain = Chain(0, [], None)
        self.predecessor = None
        self.successor = None
        self.data = {}
        self.sessions = {}
        self.applied = 0

    def on_chain(self, message, sender, ctx):
        self.chain = message
        padded = [None, *message.servers, None]
        position = padded.index(ctx.me)
        self.predecessor = padded[position - 1]
        self.successor = padded[position + 1]

    def on_command(self, message, sender, ctx):
        if message.op == "append" and self.predecessor is None:
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get" and self.successor is None:
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))

    def apply(self, update, ctx):
        self.applied = update.index
        result = apply_command(self.data, self.sessions, update.command)
        if self.successor is None:
            ctx.send(update.command["client"], result)
        else:
            ctx.send(self.successor, update)

    def on_update(self, message, sender, ctx):
        self.apply(message, ctx)

    def on_tail_ack(self, message, sender, ctx):
        raise NotImplementedError("forget the updates that the tail has")

    def on_chain_state(self, message, sender, ctx):
        raise NotImplementedError("as a new tail, install the state")

    def on_timer(self, name, ctx):
        pass  # Stage 2: The successor catches up after a loss or a repair.
