"""Does not confirm values that it knows already, so that they are sent again and again."""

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
        self.owed = ctx.load("owed", {})  # for each neighbour, the values that it has not confirmed
        self.overdue = {}  # what was owed at the last tick already
        ctx.set_timer("tick", 0.5)

    def on_topology(self, message, sender, ctx):
        for peer in message.topology[ctx.me]:
            self.owed.setdefault(peer, list(self.values))
        ctx.save(owed=self.owed)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.learn([message.message], None, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(list(self.values)))

    def on_gossip(self, message, sender, ctx):
        if all(value in self.values for value in message.values):
            return  # a double
        self.learn(message.values, sender, ctx)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.owed[sender] = [value for value in self.owed[sender] if value not in message.values]
        ctx.save(owed=self.owed)

    def learn(self, values, source, ctx):
        new = [value for value in values if value not in self.values]
        if not new:
            return
        self.values.extend(new)
        others = [peer for peer in self.owed if peer != source]
        for peer in others:
            self.owed[peer].extend(new)
        ctx.save(values=self.values, owed=self.owed)
        for peer in others:
            ctx.send(peer, Gossip(new))

    def on_timer(self, name, ctx):
        for peer, values in self.owed.items():
            late = [value for value in values if value in self.overdue.get(peer, [])]
            if late:
                ctx.send(peer, Gossip(late))
        self.overdue = {peer: list(values) for peer, values in self.owed.items()}
        ctx.set_timer("tick", 0.5)
