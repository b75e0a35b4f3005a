class Detector(Node):
    """Suspect peers whose heartbeats stop, and restore them when heartbeats resume."""

    def on_start(self, ctx):
        self.count = 0
        self.timeout_s = {peer: 0.5 for peer in ctx.peers}
        self.suspected = set()
        self.last_heartbeat_at = {peer: ctx.now() for peer in ctx.peers}
        ctx.set_timer("heartbeat", 0.1)

    def on_timer(self, name, ctx):
        self.count += 1
        for peer in ctx.peers:
            ctx.send(peer, Heartbeat(self.count, ctx.now()))
            gap_s = ctx.now() - self.last_heartbeat_at[peer]
            if peer not in self.suspected and gap_s > self.timeout_s[peer]:
                self.suspected.add(peer)
                ctx.note("suspect", peer=peer)
        ctx.set_timer("heartbeat", 0.1)

    def on_heartbeat(self, message, sender, ctx):
        """Record that the sender is running."""
        self.last_heartbeat_at[sender] = ctx.now()
        if sender in self.suspected:
            self.suspected.remove(sender)
            ctx.note("restore", peer=sender)
        # Stages 4 and 5: A bad link causes few false suspicions, but a crash is still detected.
