"""Only a leader speaks. In silence a node takes over, the sooner the higher its name is."""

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
        self.leader = None
        self.patience = 0.5 + 0.1 * sum(peer > ctx.me for peer in ctx.peers)
        ctx.set_timer("speak", self.patience)

    def on_timer(self, name, ctx):
        self.leader = ctx.me
        for peer in ctx.peers:
            if peer < ctx.me:
                ctx.send(peer, Coordinator())
        ctx.set_timer("speak", 0.15)

    def on_coordinator(self, message, sender, ctx):
        self.leader = sender  # of two who speak, the lower hears the higher and falls silent
        ctx.set_timer("speak", self.patience)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
