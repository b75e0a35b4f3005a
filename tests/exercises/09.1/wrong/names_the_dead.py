"""The nodes of the lesson's text: whoever has been heard once is alive for ever."""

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
        self.leader = ctx.me
        for peer in ctx.peers:
            ctx.send(peer, Here())

    def on_here(self, message, sender, ctx):
        self.leader = max(self.leader, sender)

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
