"""Old-fashioned: the first node of the topology is the hub, all others tell only the hub, and the hub tells all."""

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
    """All that must not get lost is one record, which is saved as a whole before anybody hears of it."""

    RETRY_S = 0.5

    def on_start(self, ctx):
        self.record = ctx.load("record", {"peers": [], "values": [], "owed": {}})
        self.sent_at = {}
        self.ticking = False
        self.work(ctx)

    def commit(self, ctx):
        ctx.save(record=self.record)

    def on_topology(self, message, sender, ctx):
        if not self.record["peers"]:
            self.record["peers"] = self.choose(message.topology, ctx.me)
            self.record["owed"] = {peer: list(self.record["values"]) for peer in self.record["peers"]}
            self.commit(ctx)
        ctx.reply(message, TopologyOk())
        self.work(ctx)

    def choose(self, topology, me):
        hub = min(topology)
        return sorted(set(topology) - {me}) if me == hub else [hub]

    def on_broadcast(self, message, sender, ctx):
        self.take([message.message], sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_gossip(self, message, sender, ctx):
        self.take(message.values, sender, ctx)
        ctx.reply(message, GossipOk(message.values))

    def on_gossip_ok(self, message, sender, ctx):
        owed = self.record["owed"][sender]
        self.record["owed"][sender] = [value for value in owed if value not in message.values]
        self.commit(ctx)

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.record["values"]))

    def take(self, values, source, ctx):
        new = [value for value in values if value not in self.record["values"]]
        if not new:
            return
        self.record["values"].extend(new)
        for peer in self.record["peers"]:
            if peer != source:
                self.record["owed"][peer].extend(new)
        self.commit(ctx)
        self.work(ctx)

    def work(self, ctx):
        """Send what is owed and has not been sent for a while, and come back as long as something is owed."""
        for peer, values in self.record["owed"].items():
            due = [value for value in values if ctx.now() - self.sent_at.get((peer, value), -1e9) >= self.RETRY_S]
            if due:
                ctx.send(peer, Gossip(due))
                self.sent_at.update({(peer, value): ctx.now() for value in due})
        if any(self.record["owed"].values()) and not self.ticking:
            self.ticking = True
            ctx.set_timer("work", 0.1)

    def on_timer(self, name, ctx):
        self.ticking = False
        self.work(ctx)
