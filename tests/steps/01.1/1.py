class Detector(Node):
    """Suspect peers whose heartbeats stop, and restore them when heartbeats resume."""

    def on_start(self, ctx):
        self.count = 0
        self.timeout_s = {peer: 0.5 for peer in ctx.peers}
        self.suspected = set()
        # Stage 2: Keep the time of each peer's last heartbeat.
        ctx.set_timer("heartbeat", 0.1)

    def on_timer(self, name, ctx):
        self.count += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
        # Stage 2: Suspect each peer whose timeout has expired.
        ctx.set_timer("heartbeat", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        """Record that the sender is running."""
        # Stage 2: Record the time.
        # Stage 3: Restore the sender if you suspect it.
        # Stages 4 and 5: Raise its timeout when you restore it.
