"""It knows all names, and which of them is the highest."""

from labsupport import Node, message


@message
class WhoLeads:
    pass


@message
class Leads:
    node: str | None


class Bully(Node):
    def on_start(self, ctx):
        self.leader = max([ctx.me, *ctx.peers])

    def on_who_leads(self, message, sender, ctx):
        ctx.reply(message, Leads(self.leader))
