"""Each node has a log of its own Adds, and the others keep asking for the part that they lack."""

from labsupport import Node, message


@message
class Read:
    key: str = ""


@message
class ReadOk:
    value: object


@message
class Add:
    delta: int


@message
class AddOk:
    pass


@message
class Pull:
    start: int


@message
class Part:
    start: int
    deltas: list


class Counter(Node):
    def on_start(self, ctx):
        self.logs = {node: [] for node in (ctx.me, *ctx.peers)}
        ctx.set_timer("pull", 0.1)

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Pull(len(self.logs[peer])))
        ctx.set_timer("pull", 0.1)

    def on_pull(self, message, sender, ctx):
        deltas = self.logs[ctx.me][message.start :]
        if deltas:
            ctx.send(sender, Part(message.start, deltas))

    def on_part(self, message, sender, ctx):
        log = self.logs[sender]
        log.extend(message.deltas[len(log) - message.start :])

    def on_add(self, message, sender, ctx):
        self.logs[ctx.me].append(message.delta)
        ctx.reply(message, AddOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sum(map(sum, self.logs.values()))))
