@message
class Totals:
    increments: dict
    decrements: dict


class Counter(Node):
    """A counter that any node can update and that converges on all nodes."""

    def on_start(self, ctx):
        # Both dictionaries map a node's name to its total.
        self.increments = {}
        self.decrements = {}

    def on_add(self, message, sender, ctx):
        self.increments[ctx.me] = self.increments.get(ctx.me, 0) + message.delta
        for peer in ctx.peers:
            ctx.send(peer, Totals(self.increments, self.decrements))
        ctx.reply(message, AddOk())

    def on_read(self, message, sender, ctx):
        value = sum(self.increments.values())
        ctx.reply(message, ReadOk(value))

    def on_totals(self, message, sender, ctx):
        """Merge a peer's totals into those of this node."""
        self.merge(self.increments, message.increments)

    def merge(self, local_totals, received_totals):
        for node, total in received_totals.items():
            local_totals[node] = max(local_totals.get(node, 0), total)
