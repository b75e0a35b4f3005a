"""Election, Alive, Coordinator; the leader repeats its word, and silence starts a new election."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None


@message
class Election:
    pass


@message
class Alive:
    pass


@message
class Coordinator:
    pass


class Bully(Node):
    def on_start(self, ctx):
        self.elect(ctx)

    def elect(self, ctx):
        self.leader = None
        for peer in ctx.peers:
            if peer > ctx.me:
                ctx.send(peer, Election())
        ctx.set_timer("win", 0.15)

    def on_timer(self, name, ctx):
        if name == "missed":
            self.elect(ctx)
            return
        if name == "win":
            self.leader = ctx.me
            ctx.cancel_timer("missed")
        if self.leader == ctx.me:
            for peer in ctx.peers:
                ctx.send(peer, Coordinator())
            ctx.set_timer("beat", 0.2)

    def on_election(self, message, sender, ctx):
        ctx.send(sender, Alive())

    def on_alive(self, message, sender, ctx):
        if self.leader is None:
            ctx.cancel_timer("win")
            ctx.set_timer("missed", 0.5)

    def on_coordinator(self, message, sender, ctx):
        if sender >= (self.leader or ctx.me):
            self.leader = sender
            ctx.cancel_timer("win")
            ctx.set_timer("missed", 0.6)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
