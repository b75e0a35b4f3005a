"""Every message is passed on, whether its value is known or not."""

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
        self.values = ctx.load("values", [])
        self.neighbours = ctx.load("neighbours", [])
        self.confirmed = set()
        ctx.set_timer("retry", 0.3)

    def on_timer(self, name, ctx):
        for peer in self.neighbours:
            if pending := [value for value in self.values if (peer, value) not in self.confirmed]:
                ctx.send(peer, Gossip(pending))
        ctx.set_timer("retry", 0.3)

    def on_gossip_ok(self, message, sender, ctx):
        self.confirmed.update((sender, value) for value in message.values)

    def on_topology(self, message, sender, ctx):
        self.neighbours = message.topology[ctx.me]
        ctx.save(neighbours=self.neighbours)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.learn(message.message, sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.values))

    def on_gossip(self, message, sender, ctx):
        for value in message.values:
            self.learn(value, sender, ctx)
        ctx.send(sender, GossipOk(message.values))

    def learn(self, value, sender, ctx):
        if value not in self.values:
            self.values.append(value)
            ctx.save(values=self.values)
        for peer in self.neighbours:
            if peer != sender:
                ctx.send(peer, Gossip([value]))
