"""A node lengthens its leader timeout each time that it expires and never shortens it again."""

from labsupport import Node, message


@message
class WhoLeads:
    """A client asks a node for the current leader."""


@message
class Leads:
    """The reply to WhoLeads. `node` is None if no leader is known."""

    node: str | None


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
        self.timeout_s = 0.5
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
        # The repeated announcement serves as the leader's heartbeat.
        ctx.set_timer("announce", 0.1)

    def wait_for_leader(self, ctx):
        ctx.cancel_timer("announce")
        ctx.set_timer("leader_timeout", self.timeout_s)

    def on_election(self, message, sender, ctx):
        ctx.reply(message, Alive())

    def on_alive(self, message, sender, ctx):
        self.wait_for_leader(ctx)

    def on_coordinator(self, message, sender, ctx):
        self.leader = sender
        self.wait_for_leader(ctx)
        if sender < ctx.me:
            self.start_election(ctx)

    def on_timer(self, name, ctx):
        if name == "leader_timeout":
            self.timeout_s *= 1.3
            self.start_election(ctx)
        else:
            self.announce_leadership(ctx)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
