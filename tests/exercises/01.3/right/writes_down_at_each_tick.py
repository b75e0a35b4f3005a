"""Values and debts are written down together; what is crossed off in between, at the next tick."""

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
        self.values, self.owed = ctx.load("state", [[], {}])
        ctx.set_timer("tick", 0.3)

    def write_down(self, ctx):
        ctx.save(state=[self.values, self.owed])

    def on_topology(self, message, sender, ctx):
        self.owed = {peer: list(self.values) for peer in message.topology[ctx.me]}
        self.write_down(ctx)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.values))

    def on_gossip(self, message, sender, ctx):
        self.learn(message.values, sender, ctx)
        ctx.send(sender, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.owed[sender] = [value for value in self.owed[sender] if value not in message.values]

    def learn(self, values, sender, ctx):
        new = [value for value in values if value not in self.values]
        if new:
            self.values += new
            others = [peer for peer in self.owed if peer != sender]
            for peer in others:
                self.owed[peer] += new
            self.write_down(ctx)
            for peer in others:
                ctx.send(peer, Gossip(new))

    def on_timer(self, name, ctx):
        for peer, values in self.owed.items():
            if values:
                ctx.send(peer, Gossip(values))
        self.write_down(ctx)
        ctx.set_timer("tick", 0.3)
