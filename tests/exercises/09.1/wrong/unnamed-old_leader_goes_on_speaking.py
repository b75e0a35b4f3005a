"""A leader that hears of a higher one follows it, but its timer goes on, and it still tells everybody
that it leads. The others follow now one and now the other; breaks 'all living nodes name the same
leader' after a cut was healed."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None  # None: there is no leader at the moment


@message
class Coordinator:
    pass


class Bully(Node):
    def on_start(self, ctx):
        self.leader = None
        self.patience = 0.5 + 0.15 * sum(peer > ctx.me for peer in ctx.peers)
        ctx.set_timer("silence", self.patience)

    def on_timer(self, name, ctx):
        if name == "silence":
            self.leader = ctx.me
        for peer in ctx.peers:
            ctx.send(peer, Coordinator())
        ctx.set_timer("speak", 0.25)

    def on_coordinator(self, message, sender, ctx):
        if sender > ctx.me:
            self.leader = sender
            ctx.set_timer("silence", self.patience)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
