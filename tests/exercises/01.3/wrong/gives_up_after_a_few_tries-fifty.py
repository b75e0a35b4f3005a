"""A node retries for 50 rounds, which is 15 seconds, and then assumes that its neighbor is gone."""

from labsupport import Node, message


@message
class Topology:
    topology: dict  # Maps the name of each node to the list of its neighbors.


@message
class TopologyOk:
    pass


@message
class Broadcast:
    message: int  # The value to deliver to every node.


@message
class BroadcastOk:
    pass


@message
class Read:
    pass


@message
class ReadOk:
    messages: list  # All values that the node has received.


@message
class Gossip:
    values: list  # The values that the sender is forwarding.


@message
class GossipOk:
    values: list  # The values that the sender is acknowledging.


class Broadcaster(Node):
    """Deliver every value to every node, using acknowledgments and retries."""

    def on_topology(self, message, sender, ctx):
        neighbors = message.topology[ctx.me]
        ctx.save(neighbors=neighbors)
        self.set_neighbors(neighbors)
        ctx.reply(message, TopologyOk())

    def on_start(self, ctx):
        self.values = ctx.load("values", [])
        self.rounds_left = 50
        self.set_neighbors(ctx.load("neighbors", []))
        ctx.set_timer("retry", 0.3)

    def set_neighbors(self, neighbors):
        # We do not know what the neighbors have, so every value counts as unacknowledged.
        self.unacknowledged = {neighbor: set(self.values) for neighbor in neighbors}

    def on_broadcast(self, message, sender, ctx):
        self.add_values([message.message], sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.values))

    def on_gossip(self, message, sender, ctx):
        self.add_values(message.values, sender, ctx)
        # Acknowledge duplicates too, in case the first acknowledgment was lost.
        ctx.send(sender, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.unacknowledged[sender] -= set(message.values)

    def add_values(self, values, sender, ctx):
        new_values = [value for value in values if value not in self.values]
        if not new_values:
            return
        self.values.extend(new_values)
        self.rounds_left = 50
        # The values must be on disk before we acknowledge them.
        ctx.save(values=self.values)
        for neighbor, pending in self.unacknowledged.items():
            if neighbor != sender:
                pending.update(new_values)
                ctx.send(neighbor, Gossip(new_values))

    def on_timer(self, name, ctx):
        self.rounds_left -= 1
        for neighbor, pending in self.unacknowledged.items():
            if pending and self.rounds_left > 0:
                ctx.send(neighbor, Gossip(sorted(pending)))
        ctx.set_timer("retry", 0.3)
