"""The value is saved, and then whom it is owed to; who has the value already promises it again, and tells nobody."""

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
        self.owed = ctx.load("owed", {peer: [] for peer in ctx.peers})  # what each has not confirmed
        self.overdue = {}  # what was owed at the last tick already
        ctx.set_timer("tick", 0.5)

    def on_topology(self, message, sender, ctx):
        ctx.reply(message, TopologyOk())  # whoever gets a value tells all others itself

    def on_broadcast(self, message, sender, ctx):
        self.take(message.message, ctx)
        ctx.reply(message, BroadcastOk())

    def take(self, value, ctx):
        if value in self.values:
            return
        self.values.append(value)
        for owed in self.owed.values():
            owed.append(value)
        ctx.save(values=self.values)
        ctx.save(owed=self.owed)
        for peer in self.owed:
            ctx.send(peer, Gossip([value]))

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(list(self.values)))

    def on_gossip(self, message, sender, ctx):
        self.values += [value for value in message.values if value not in self.values]
        ctx.save(values=self.values)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.owed[sender] = [value for value in self.owed[sender] if value not in message.values]
        ctx.save(owed=self.owed)

    def on_timer(self, name, ctx):
        for peer, values in self.owed.items():
            late = [value for value in values if value in self.overdue.get(peer, [])]
            if late:
                ctx.send(peer, Gossip(late))
        self.overdue = {peer: list(values) for peer, values in self.owed.items()}
        ctx.set_timer("tick", 0.5)
