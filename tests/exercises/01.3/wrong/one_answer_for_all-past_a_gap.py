"""A log with an offset for each neighbour, which confirms its end although a part before it got lost."""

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
        self.log = ctx.load("log", [])
        self.confirmed = dict.fromkeys(ctx.load("neighbours", []), 0)
        ctx.set_timer("resend", 0.3)

    def on_topology(self, message, sender, ctx):
        self.confirmed = dict.fromkeys(message.topology[ctx.me], 0)
        ctx.save(neighbours=list(self.confirmed))
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.log))

    def on_gossip(self, message, sender, ctx):
        end, *values = message.values
        self.learn(values, ctx)
        ctx.send(sender, GossipOk([end]))

    def on_gossip_ok(self, message, sender, ctx):
        self.confirmed[sender] = max(self.confirmed[sender], message.values[0])

    def learn(self, values, ctx):
        new = [value for value in values if value not in self.log]
        if new:
            self.log += new
            ctx.save(log=self.log)
            for peer in self.confirmed:
                ctx.send(peer, Gossip([len(self.log), *new]))

    def on_timer(self, name, ctx):
        for peer, confirmed in self.confirmed.items():
            if confirmed < len(self.log):
                ctx.send(peer, Gossip([len(self.log), *self.log[confirmed:]]))
        ctx.set_timer("resend", 0.3)
