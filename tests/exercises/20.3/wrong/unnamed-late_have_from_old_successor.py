"""Breaks 7 and 8: a late acknowledgement of a crashed successor counts for the new one."""

from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import Chain, CommandResult, apply_command


@message
class Log:
    number: int
    start: int
    commands: list


@message
class Have:
    number: int
    length: int


class ChainServer(Node):
    def on_start(self, ctx):
        self.chain = Chain(0, [], None)
        self.log, self.data, self.sessions = [], {}, {}
        self.ready = False
        self.known = None
        ctx.set_timer("tick", 0.1)

    def on_chain(self, message, sender, ctx):
        if message.number > self.chain.number:
            self.chain = message
            self.known = None
            self.ready |= message.joining != ctx.me

    def apply(self, command, ctx):
        self.log.append(command)
        result = apply_command(self.data, self.sessions, command)
        if self.chain.servers[-1] == ctx.me:
            ctx.send(command["client"], result)

    def on_command(self, message, sender, ctx):
        if self.ready and message.op == "get" and self.chain.servers[-1] == ctx.me:
            ctx.send(message.client, CommandResult(message.seq, self.data.get(message.key, "")))
        elif self.ready and message.op == "append" and self.chain.servers[0] == ctx.me:
            self.apply(asdict(message), ctx)
            self.push(ctx)

    def push(self, ctx):
        servers = self.chain.servers
        if self.ready and ctx.me in servers[:-1] and self.known != len(self.log):
            start = self.known or 0
            ctx.send(servers[servers.index(ctx.me) + 1], Log(self.chain.number, start, self.log[start:]))

    def on_log(self, message, sender, ctx):
        if message.number == self.chain.number and message.start <= len(self.log):
            self.ready = True
            for command in message.commands[len(self.log) - message.start :]:
                self.apply(command, ctx)
            ctx.send(sender, Have(message.number, len(self.log)))
            self.push(ctx)

    def on_have(self, message, sender, ctx):
        if self.ready:
            self.known = max(self.known or 0, message.length)

    def on_timer(self, name, ctx):
        self.push(ctx)
        ctx.set_timer("tick", 0.1)
