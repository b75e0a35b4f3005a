class Detector(Node):
    """Suspect peers whose heartbeats stop, and restore them when heartbeats resume."""

    def on_start(self, ctx):
        self.count = 0
        self.timeout_s = {peer: 0.5 for peer in ctx.peers}
        self.suspected = set()
        # Stage 2: Add the state that you need to notice a silent peer.
        ctx.set_timer("heartbeat", 0.1)

    def on_timer(self, name, ctx):
        self.count += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
        # Stage 2: A peer whose heartbeats have stopped is suspected, once.
        ctx.set_timer("heartbeat", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        """Record that the sender is running."""
        # Stage 2: A peer that keeps sending heartbeats is never suspected.
        # Stage 3: A suspicion ends when the peer's heartbeats resume.
        # Stages 4 and 5: A bad link causes few false suspicions, but a crash is still detected.
