"""If anything in a message is new, all of it is taken for new."""

from labsupport import Node, message


@message
class Topology:
    topology: dict  # the neighbours of each node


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
        self.neighbours = ctx.load("neighbours", [])
        self.values = ctx.load("values", [])
        self.share(self.values, self.neighbours, ctx)

    def on_topology(self, message, sender, ctx):
        if not self.neighbours:
            self.neighbours = message.topology[ctx.me]
            ctx.save(neighbours=self.neighbours)
            self.share(self.values, self.neighbours, ctx)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(list(self.values)))

    def on_gossip(self, message, sender, ctx):
        self.learn(message.values, sender, ctx)
        ctx.reply(message, GossipOk([]))  # which question it answers, it says by itself

    def learn(self, values, source, ctx):
        if not set(values) <= set(self.values):
            self.values = self.values + values
            ctx.save(values=self.values)
            self.share(values, [peer for peer in self.neighbours if peer != source], ctx)

    def share(self, values, peers, ctx):
        if values:
            for peer in peers:
                ctx.spawn(self.deliver(peer, list(values), ctx))

    async def deliver(self, peer, values, ctx):
        while True:
            try:
                await ctx.rpc(peer, Gossip(values), timeout_s=0.5)
                return
            except TimeoutError:
                pass  # lost, cut off, slow or down: ask again
