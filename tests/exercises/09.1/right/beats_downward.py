"""Each node beats only to lower names, and counts in its own ticks how long a higher one is silent."""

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
        self.tick, self.heard = 0, {}
        self.on_timer("tick", ctx)

    def on_timer(self, name, ctx):
        self.tick += 1
        for peer in ctx.peers:
            if peer < ctx.me:
                ctx.send(peer, Alive())
        ctx.set_timer("tick", 0.3)

    def on_alive(self, message, sender, ctx):
        self.heard[sender] = self.tick

    def on_who_leads(self, message, sender, ctx):
        fresh = [node for node, tick in self.heard.items() if self.tick - tick <= 3]
        ctx.reply(message, Leads(max([ctx.me, *fresh])))
