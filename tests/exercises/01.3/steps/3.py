class Broadcaster(Node):
    """Deliver every value to every node, despite lost messages and crashes."""

    def on_start(self, ctx):
        self.values = []  # Stage 4: This method also runs after a crash.
        self.neighbors = []
        ctx.set_timer("retry", 0.3)
        # These are the values that each peer is known to have. A restart empties the sets.
        self.acknowledged = {peer: set() for peer in ctx.peers}

    def on_topology(self, message, sender, ctx):
        self.neighbors = message.topology[ctx.me]
        # Stage 4: The client does not send the topology again after a restart.
        ctx.reply(message, TopologyOk())

    def on_broadcast(self, message, sender, ctx):
        self.add_values([message.message], sender, ctx)
        ctx.reply(message, BroadcastOk())

    def on_read(self, message, sender, ctx):
        ctx.reply(message, ReadOk(self.values))

    def add_values(self, values, sender, ctx):
        new_values = [value for value in values if value not in self.values]
        if not new_values:
            return
        self.values.extend(new_values)
        # Stage 4: An acknowledged value survives a crash.
        for neighbor in self.neighbors:
            ctx.send(neighbor, Gossip(self.values))

    def on_gossip(self, message, sender, ctx):
        self.add_values(message.values, sender, ctx)
        ctx.send(sender, GossipOk(message.values))

    def on_timer(self, name, ctx):
        """Make up for lost gossip."""
        for neighbor in self.neighbors:
            pending = set(self.values) - self.acknowledged[neighbor]
            if pending:
                ctx.send(neighbor, Gossip(sorted(pending)))
        ctx.set_timer("retry", 0.3)

    def on_gossip_ok(self, message, sender, ctx):
        """Handle a peer's response to a Gossip."""
        self.acknowledged[sender].update(message.values)
