"""Answers by ctx.send, and whoever awaits a reply gets none."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None  # None: there is no leader at the moment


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
        self.leader = None
        for peer in ctx.peers:
            if peer > ctx.me:
                ctx.send(peer, Election())
        ctx.set_timer("lead", 0.1)

    def on_election(self, message, sender, ctx):
        ctx.reply(message, Alive())

    def on_alive(self, message, sender, ctx):
        ctx.cancel_timer("lead")
        ctx.set_timer("silence", 0.5)

    def on_coordinator(self, message, sender, ctx):
        self.on_alive(message, sender, ctx)
        self.leader = sender
        if sender < ctx.me:
            self.on_start(ctx)

    def on_timer(self, name, ctx):
        if name == "silence":
            return self.on_start(ctx)
        self.leader = ctx.me
        for peer in ctx.peers:
            ctx.send(peer, Coordinator())
        ctx.set_timer("lead", 0.1)

    def on_who_leads(self, message, sender, ctx):
        ctx.send(sender, Leads(self.leader))
