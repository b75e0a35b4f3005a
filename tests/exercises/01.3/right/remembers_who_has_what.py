"""Keeps values and neighbours on disk, and sends each neighbour what it has not confirmed; after a crash it offers
everything again."""

import collections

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


@message
class GossipOk:
    values: list


class Broadcaster(Node):
    def on_start(self, ctx):
        self.values = list(ctx.load("values", []))
        self.neighbours = ctx.load("neighbours", [])
        self.has = collections.defaultdict(set)
        self.spread(ctx)

    def on_topology(self, message, sender, ctx):
        self.neighbours = message.topology[ctx.me]
        ctx.save(neighbours=self.neighbours)
        ctx.reply(message, TopologyOk())
        self.spread(ctx)

    def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(list(self.values)))

    def on_gossip(self, message, sender, ctx):
        self.has[sender].update(message.values)
        self.learn(message.values, ctx)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.has[sender].update(message.values)

    def on_timer(self, name, ctx):
        self.spread(ctx)

    def learn(self, values, ctx):
        new = [value for value in values if value not in self.values]
        if new:
            self.values.extend(new)
            ctx.save(values=list(self.values))
            self.spread(ctx)

    def spread(self, ctx):
        for peer in self.neighbours:
            missing = [value for value in self.values if value not in self.has[peer]]
            if missing:
                ctx.send(peer, Gossip(missing))
                ctx.set_timer("again", 0.5)
