class Broadcaster(Node):
    """Deliver every value to every node, using acknowledgements and retries."""

    def on_start(self, ctx):
        self.values = []  # Stage 4: Load both lists from disk.
        self.neighbors = []
        ctx.set_timer("retry", 0.3)
        # These are the values that each peer is known to have. A restart empties the sets.
        self.acknowledged = {peer: set() for peer in ctx.peers}

    def on_topology(self, message, sender, ctx):
        self.neighbors = message.topology[ctx.me]
        # Stage 4: Save the neighbors.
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
        # Stage 4: Save the values.
        for neighbor in self.neighbors:
            ctx.send(neighbor, Gossip(self.values))

    def on_gossip(self, message, sender, ctx):
        self.add_values(message.values, sender, ctx)
        # Stage 3: Acknowledge them.

    def on_timer(self, name, ctx):
        """Resend the values that a neighbor may lack."""
        # Stage 3: Leave out acknowledged values, and send nothing if none remain.
        for neighbor in self.neighbors:
            ctx.send(neighbor, Gossip(self.values))
        ctx.set_timer("retry", 0.3)

    def on_gossip_ok(self, message, sender, ctx):
        """Record that the sender has these values."""
        # Stage 3: Update `self.acknowledged`.
