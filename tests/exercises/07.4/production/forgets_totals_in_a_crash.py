"""Keeps its totals only in memory, so a restarted node counts from zero again."""

from labsupport import Node, message


@message
class Read:
    key: str = ""


@message
class ReadOk:
    value: object


@message
class Add:
    delta: int


@message
class AddOk:
    pass


@message
class Totals:
    increments: dict
    decrements: dict


class Counter(Node):
    """A counter that any node can update and that converges on all nodes."""

    def on_start(self, ctx):
        self.increments = {}
        self.decrements = {}
        ctx.set_timer("gossip", 0.1)

    def on_add(self, message, sender, ctx):
        totals = self.increments if message.delta > 0 else self.decrements
        totals[ctx.me] = totals.get(ctx.me, 0) + abs(message.delta)
        ctx.reply(message, AddOk())

    def on_read(self, message, sender, ctx):
        value = sum(self.increments.values()) - sum(self.decrements.values())
        ctx.reply(message, ReadOk(value))

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Totals(self.increments, self.decrements))
        ctx.set_timer("gossip", 0.1)

    def on_totals(self, message, sender, ctx):
        self.merge(self.increments, message.increments)
        self.merge(self.decrements, message.decrements)

    def merge(self, local_totals, received_totals):
        # Totals only grow, so the higher number is always the more recent one.
        for node, total in received_totals.items():
            local_totals[node] = max(local_totals.get(node, 0), total)
