"""Ignores the topology: the node that gets a value from a client owes it to all others, in an outbox on its
disk."""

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
        self.state = ctx.load("state", {"values": [], "outbox": {peer: [] for peer in ctx.peers}})
        self.on_timer("retry", ctx)

    def on_topology(self, message, sender, ctx):
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        value = message.message
        if value not in self.state["values"]:
            self.state["values"].append(value)
            for owed in self.state["outbox"].values():
                owed.append(value)
            ctx.save(state=self.state)
            for peer in ctx.peers:
                ctx.send(peer, Gossip([value]))
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sorted(self.state["values"])))

    def on_gossip(self, message, sender, ctx):
        self.state["values"] = sorted({*self.state["values"], *message.values})
        ctx.save(state=self.state)
        ctx.send(sender, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        outbox = self.state["outbox"]
        outbox[sender] = [value for value in outbox[sender] if value not in message.values]
        ctx.save(state=self.state)

    def on_timer(self, name, ctx):
        for peer, owed in self.state["outbox"].items():
            if owed:
                ctx.send(peer, Gossip(list(owed)))
        ctx.set_timer("retry", 1.0)
