"""For each value and neighbour a task repeats an rpc until it is answered; a restart spawns them all again."""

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
        self.values = set(ctx.load("values", []))
        self.neighbours = ctx.load("neighbours", [])
        self.offer(self.values, None, ctx)

    def on_topology(self, message, sender, ctx):
        self.neighbours = message.topology[ctx.me]
        ctx.save(neighbours=self.neighbours)
        self.offer(self.values, None, ctx)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.take([message.message], sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_gossip(self, message, sender, ctx):
        self.take(message.values, sender, ctx)
        ctx.reply(message, GossipOk([]))

    def on_gossip_ok(self, message, sender, ctx):
        pass  # an answer that came late or twice

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sorted(self.values)))

    def take(self, values, source, ctx):
        new = set(values) - self.values
        if new:
            self.values |= new
            ctx.save(values=sorted(self.values))
            self.offer(new, source, ctx)

    def offer(self, values, source, ctx):
        for value in sorted(values):
            for peer in self.neighbours:
                if peer != source:
                    ctx.spawn(self.deliver(peer, value, ctx))

    async def deliver(self, peer, value, ctx):
        while True:
            try:
                await ctx.rpc(peer, Gossip([value]), timeout_s=1.0)
                return
            except TimeoutError:
                continue
