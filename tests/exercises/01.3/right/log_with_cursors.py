"""Keeps an append-only log on disk; each neighbour is sent the part after the position that it has confirmed."""

from labsupport import Node, message


@message
class Topology:
    topology: dict


@message
class TopologyOk:
    pass


@message
class Broadcast:
    message: int


@message
class BroadcastOk:
    pass


@message
class Read:
    pass


@message
class ReadOk:
    messages: list


@message
class Gossip:
    values: list
    upto: int


@message
class GossipOk:
    upto: int


class Broadcaster(Node):
    def on_start(self, ctx):
        self.log = list(ctx.load("log", []))
        self.cursor = dict(ctx.load("cursor", {}))
        self.push_all(ctx)

    def on_topology(self, message, sender, ctx):
        for peer in message.topology[ctx.me]:
            self.cursor.setdefault(peer, 0)
        ctx.save(cursor=dict(self.cursor))
        ctx.reply(message, TopologyOk())
        self.push_all(ctx)

    def on_broadcast(self, message, sender, ctx):
        self.append([message.message], ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.log[:]))

    def on_gossip(self, message, sender, ctx):
        self.append(message.values, ctx)
        ctx.reply(message, GossipOk(message.upto))

    def on_gossip_ok(self, message, sender, ctx):
        if message.upto > self.cursor[sender]:
            self.cursor[sender] = message.upto
            ctx.save(cursor=dict(self.cursor))

    def on_timer(self, name, ctx):
        self.push(name, ctx)

    def append(self, values, ctx):
        new = [value for value in values if value not in self.log]
        if new:
            self.log = self.log + new
            ctx.save(log=self.log)
            self.push_all(ctx)

    def push_all(self, ctx):
        for peer in self.cursor:
            self.push(peer, ctx)

    def push(self, peer, ctx):
        if rest := self.log[self.cursor[peer] :]:
            ctx.send(peer, Gossip(rest, len(self.log)))
            ctx.set_timer(peer, 0.7)
