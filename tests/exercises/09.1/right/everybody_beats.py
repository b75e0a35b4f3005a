"""All send heartbeats to all twice a second; one timer per peer; the highest living name leads."""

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
        self.living = {ctx.me}
        self.on_timer("beat", ctx)

    def on_timer(self, name, ctx):
        if name == "beat":
            for peer in ctx.peers:
                ctx.send(peer, Alive())
            ctx.set_timer("beat", 0.5)
        else:
            self.living.discard(name)

    def on_alive(self, message, sender, ctx):
        self.living.add(sender)
        ctx.set_timer(sender, 1.2)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(max(self.living)))
