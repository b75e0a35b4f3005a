"""Poll the predecessor for the missing part of the log."""

from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import Chain, CommandResult, apply_command


@message
class Entries:
    number: int
    start: int
    commands: list


@message
class Pull:
    number: int
    start: int


class ChainServer(Node):
    def on_start(self, ctx):
        self.chain = Chain(0, [], None)
        self.data = {}
        self.sessions = {}
        self.log = []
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
        self.log.append(command)
        result = apply_command(self.data, self.sessions, command)
        if self.ready and self.after is None:
            ctx.send(command["client"], result)

    def on_entries(self, message, sender, ctx):
        if message.number == self.chain.number:
            for command in message.commands[len(self.log) - message.start :]:
                self.apply(command, ctx)
            self.ready = True

    def on_timer(self, name, ctx):
        ctx.set_timer("tick", 0.1)
        if self.before:
            ctx.send(self.before, Pull(self.chain.number, len(self.log)))

    def on_pull(self, message, sender, ctx):
        if self.ready and message.number == self.chain.number:
            ctx.send(sender, Entries(message.number, message.start, self.log[message.start :]))
