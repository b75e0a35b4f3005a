@message
class Election:
    """Ask a node with a higher ID to take over."""

@message
class Alive:
    """Tell the sender of an Election that a higher node is running."""

@message
class Coordinator:
    """Announce that the sender is the leader."""

class Bully(Node):
    """Elect the running node with the highest ID."""

    def on_start(self, ctx):
        self.start_election(ctx)

    def start_election(self, ctx):
        self.leader = None
        for peer in ctx.peers:
            if peer > ctx.me:
                ctx.send(peer, Election())
        # This node becomes the leader unless a higher node replies before the timer fires.
        ctx.set_timer("announce", 0.1)

    def announce_leadership(self, ctx):
        self.leader = ctx.me
        for peer in ctx.peers:
            ctx.send(peer, Coordinator())
        ctx.set_timer("announce", 0.05)

    def on_election(self, message, sender, ctx):
        ctx.reply(message, Alive())

    def on_alive(self, message, sender, ctx):
        ctx.cancel_timer("announce")
        ctx.set_timer("leader_timeout", 0.5)

    def on_coordinator(self, message, sender, ctx):
        self.leader = sender
        ctx.set_timer("leader_timeout", 0.5)

    def on_timer(self, name, ctx):
        if name == "leader_timeout":
            self.start_election(ctx)
        else:
            self.announce_leadership(ctx)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
