"""Accept messages only from the predecessor, and acknowledge on a timer."""

from copy import deepcopy
from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import Chain, CommandResult, apply_command


@message
class Update:
    index: int
    command: dict


@message
class TailAck:
    index: int


@message
class ChainState:
    index: int
    data: dict
    sessions: dict


class ChainServer(Node):
    def on_start(self, ctx):
        self.chain = Chain(0, [], None)
        self.data = {}
        self.sessions = {}
        self.index = 0
        self.sent = {}
        self.ready = False
        self.before = None
        self.after = None
        ctx.set_timer("tick", 0.1)

    def on_chain(self, message, sender, ctx):
        if message.number <= self.chain.number:
            return
        self.chain = message
        row = [None, *message.servers, None]
        self.before = row[row.index(ctx.me) - 1]
        self.after = row[row.index(ctx.me) + 1]
        self.ready |= message.joining != ctx.me

    def on_command(self, message, sender, ctx):
        if not self.ready:
            return
        if message.op == "get":
            if self.after is None:
                ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))
        elif self.before is None:
            self.apply(asdict(message), ctx)

    def apply(self, command, ctx):
        self.index += 1
        result = apply_command(self.data, self.sessions, command)
        if self.after:
            self.sent[self.index] = command
            ctx.send(self.after, Update(self.index, command))
        else:
            ctx.send(command["client"], result)

    def on_update(self, message, sender, ctx):
        if self.ready and sender == self.before and message.index == self.index + 1:
            self.apply(message.command, ctx)

    def on_tail_ack(self, message, sender, ctx):
        self.sent = {i: command for i, command in self.sent.items() if i > message.index}
        if self.before:
            ctx.send(self.before, message)

    def on_chain_state(self, message, sender, ctx):
        if sender == self.before and not self.ready:
            self.index = message.index
            self.data = message.data
            self.sessions = message.sessions
            self.ready = True

    def on_timer(self, name, ctx):
        ctx.set_timer("tick", 0.1)
        if not self.ready:
            return
        if self.after:
            if self.after == self.chain.joining:
                state = ChainState(self.index, deepcopy(self.data), deepcopy(self.sessions))
                ctx.send(self.after, state)
            for index, command in self.sent.items():
                ctx.send(self.after, Update(index, command))
        elif self.before:
            ctx.send(self.before, TailAck(self.index))
