"""Each server keeps the whole log, and polls its predecessor for the rest."""

from dataclasses import asdict

from labsupport import Node, message
from labsupport.lessons.l20_replication.contract import apply_command


@message
class Pull:
    start: int


@message
class Suffix:
    start: int
    commands: list


class ChainServer(Node):
    def on_start(self, ctx):
        self.number = 0
        self.before = []
        self.after = []
        self.ready = False
        self.log = []
        self.store = ({}, {})
        self.on_timer("poll", ctx)

    def on_timer(self, name, ctx):
        if self.before:
            ctx.send(self.before[-1], Pull(len(self.log)))
        ctx.set_timer(name, 0.1)

    def on_chain(self, message, sender, ctx):
        if message.number > self.number:
            self.number = message.number
            at = message.servers.index(ctx.me)
            self.before = message.servers[:at]
            self.after = message.servers[at + 1 :]
            self.ready |= message.joining != ctx.me

    def on_pull(self, message, sender, ctx):
        if self.ready and self.after[:1] == [sender]:
            ctx.send(sender, Suffix(message.start, self.log[message.start :]))

    def on_suffix(self, message, sender, ctx):
        if self.before[-1:] == [sender]:
            self.ready = True
            for command in message.commands[len(self.log) - message.start :]:
                self.extend(command, ctx)

    def extend(self, command, ctx):
        self.log.append(command)
        result = apply_command(*self.store, command)
        if not self.after:
            ctx.send(command["client"], result)

    def on_command(self, message, sender, ctx):
        if self.ready and message.op == "get" and not self.after:
            ctx.reply(message, apply_command(*self.store, message))
        elif self.ready and message.op == "append" and not self.before:
            self.extend(asdict(message), ctx)
