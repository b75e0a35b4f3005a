"""Handlers only save; a loop sends each neighbour, every 0.1 s, the unconfirmed values that have not left in the
last 0.8 s."""

import collections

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
    async def on_start(self, ctx):
        self.values = set(ctx.load("values", []))
        self.neighbours = ctx.load("neighbours", [])
        self.confirmed = collections.defaultdict(set)
        due, beat = {}, 0
        while True:
            beat += 1
            for peer in self.neighbours:
                batch = [value for value in self.values - self.confirmed[peer] if due.get((peer, value), 0) <= beat]
                if batch:
                    ctx.send(peer, Gossip(sorted(batch)))
                    due.update({(peer, value): beat + 8 for value in batch})
            await ctx.sleep(0.1)

    def on_topology(self, message, sender, ctx):
        self.neighbours = message.topology[ctx.me]
        ctx.save(neighbours=self.neighbours)
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.values.add(message.message)
        ctx.save(values=sorted(self.values))
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(sorted(self.values)))

    def on_gossip(self, message, sender, ctx):
        self.values.update(message.values)
        ctx.save(values=sorted(self.values))
        self.confirmed[sender].update(message.values)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        self.confirmed[sender].update(message.values)
