"""Does not look whether a client's value is there already, so that a copy of its message counts."""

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
        self.values = ctx.load("values", [])
        self.neighbours = ctx.load("neighbours", [])
        self.lacking = {peer: set(self.values) for peer in self.neighbours}
        for peer in self.neighbours:
            for value in self.values:
                self.tell(peer, value, ctx)

    def on_topology(self, message, sender, ctx):
        if not self.neighbours:
            self.neighbours = message.topology[ctx.me]
            ctx.save(neighbours=self.neighbours)
            for peer in self.neighbours:
                self.lacking[peer] = set(self.values)
                for value in self.values:
                    self.tell(peer, value, ctx)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        if message.message in self.values:
            self.values.append(message.message)
            ctx.save(values=self.values)
        self.learn(message.message, sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.values))

    def on_gossip(self, message, sender, ctx):
        for value in message.values:
            self.learn(value, sender, ctx)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.lacking[sender] -= set(message.values)

    def learn(self, value, source, ctx):
        if value in self.values:
            return
        self.values.append(value)
        ctx.save(values=self.values)
        for peer in self.neighbours:
            if peer != source:
                self.lacking[peer].add(value)
                self.tell(peer, value, ctx)

    def tell(self, peer, value, ctx):
        ctx.send(peer, Gossip([value]))
        ctx.set_timer(f"{peer} {value}", 0.5)

    def on_timer(self, name, ctx):
        peer, value = name.rsplit(" ", 1)
        if int(value) in self.lacking[peer]:
            self.tell(peer, int(value), ctx)
