"""Ignores the topology: values go to the node with the smallest name and from there to all, repeated until
confirmed."""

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
        hub = min([ctx.me, *ctx.peers])
        self.values = set(ctx.load("values", []))
        self.owed = {peer: set(self.values) for peer in (ctx.peers if ctx.me == hub else [hub])}
        self.on_timer("retry", ctx)

    def on_topology(self, message, sender, ctx):
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.accept({message.message}, sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sorted(self.values)))

    def on_gossip(self, message, sender, ctx):
        self.accept(set(message.values), sender, ctx)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.owed[sender].difference_update(message.values)

    def on_timer(self, name, ctx):
        for peer, owed in self.owed.items():
            if owed:
                ctx.send(peer, Gossip(sorted(owed)))
        ctx.set_timer("retry", 0.5)

    def accept(self, values, source, ctx):
        new = values - self.values
        if not new:
            return
        self.values |= new
        ctx.save(values=sorted(self.values))
        for peer, owed in self.owed.items():
            if peer != source:
                owed.update(new)
                ctx.send(peer, Gossip(sorted(new)))
