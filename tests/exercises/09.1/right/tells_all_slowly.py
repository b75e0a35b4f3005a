"""No election: each node tells all others twice a second that it lives, and the highest that was heard leads."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None


@message
class Here:
    pass


class Bully(Node):
    def on_start(self, ctx):
        self.heard = {}
        self.on_timer("tell", ctx)

    def on_timer(self, name, ctx):
        for peer in ctx.peers:
            ctx.send(peer, Here())
        ctx.set_timer("tell", 0.5)

    def on_here(self, message, sender, ctx):
        self.heard[sender] = ctx.now()

    def on_who_leads(self, message, sender, ctx):
        alive = [peer for peer, at in self.heard.items() if ctx.now() - at < 1.2]
        ctx.reply(message, Leads(max([ctx.me, *alive])))
