"""Every 0.6 s a node asks all higher ones, and a little later names the highest that answered."""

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
        self.on_timer("ask", ctx)

    def on_timer(self, name, ctx):
        if name == "ask":
            self.answered = {ctx.me}
            for peer in ctx.peers:
                if peer > ctx.me:
                    ctx.send(peer, Election())
            ctx.set_timer("count", 0.1)
        else:
            self.leader = max(self.answered)
            ctx.set_timer("ask", 0.5)

    def on_election(self, message, sender, ctx):
        ctx.reply(message, Alive())

    def on_alive(self, message, sender, ctx):
        self.answered.add(sender)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
