"""Answer an append from the head, once the tail has acknowledged it to all servers directly."""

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
        self.results = {}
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
            self.results[self.index] = result
            ctx.send(self.after, Update(self.index, command))
        elif self.before is None:
            ctx.send(command["client"], result)

    def on_update(self, message, sender, ctx):
        if self.ready and sender == self.before and message.index == self.index + 1:
            self.apply(message.command, ctx)

    def on_tail_ack(self, message, sender, ctx):
        for index in [i for i in self.sent if i <= message.index]:
            command = self.sent.pop(index)
            if self.before is None:
                ctx.send(command["client"], self.results[index])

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
            for server in self.chain.servers[:-1]:
                ctx.send(server, TailAck(self.index))
