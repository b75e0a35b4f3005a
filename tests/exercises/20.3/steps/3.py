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
        self.has_state = False
        self.data = {}
        self.sessions = {}
        self.applied = 0
        self.sent = []  # These are the latest updates, which the tail has not acknowledged.
        ctx.set_timer("resend", 0.1)

    def on_chain(self, message, sender, ctx):
        self.chain = message
        padded = [None, *message.servers, None]
        position = padded.index(ctx.me)
        self.predecessor = padded[position - 1]
        self.successor = padded[position + 1]
        if message.joining != ctx.me:
            self.has_state = True
        if self.successor is None:
            self.sent = []  # Everything that the tail has applied is committed.

    def on_command(self, message, sender, ctx):
        if not self.has_state:
            return
        if message.op == "append" and self.predecessor is None:
            # A retry travels down the chain too, because the first attempt may not be committed yet.
            self.apply(Update(self.applied + 1, asdict(message)), ctx)
        elif message.op == "get" and self.successor is None:
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))

    def apply(self, update, ctx):
        self.applied = update.index
        result = apply_command(self.data, self.sessions, update.command)
        if self.successor is None:
            ctx.send(update.command["client"], result)
        else:
            self.sent.append(update)
            ctx.send(self.successor, update)

    def on_update(self, message, sender, ctx):
        if not self.has_state:
            return
        if message.index == self.applied + 1:
            self.apply(message, ctx)
        committed = self.applied - len(self.sent)
        if message.index <= committed:
            ctx.send(sender, TailAck(committed))

    def on_tail_ack(self, message, sender, ctx):
        self.sent = [update for update in self.sent if update.index > message.index]
        if self.predecessor is not None:
            ctx.send(self.predecessor, TailAck(message.index))

    def on_chain_state(self, message, sender, ctx):
        if sender != self.predecessor:
            return
        self.applied = message.index
        self.data = message.data
        self.sessions = message.sessions
        self.has_state = True

    def on_timer(self, name, ctx):
        if self.successor is not None and self.successor == self.chain.joining:
            ctx.send(self.successor, ChainState(self.applied, self.data, self.sessions))
        for update in self.sent:
            ctx.send(self.successor, update)
        ctx.set_timer("resend", 0.1)
